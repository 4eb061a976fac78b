#include "resp/registry/missing_commands.h"

#include <algorithm>

#include "base/ascii.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {

using std::string_view;

constexpr string_view kNotYet = "(not supported by ram yet)";

constexpr MissingCommands kMissing[] = {
    {.why = kNotYet,
     .names = "SADD SCARD SDIFF SDIFFSTORE SINTER SINTERCARD SINTERSTORE SISMEMBER SMEMBERS "
              "SMISMEMBER SMOVE SPOP SRANDMEMBER SREM SSCAN SUNION SUNIONSTORE "
              "ZADD ZCARD ZCOUNT ZDIFF ZDIFFSTORE ZINCRBY ZINTER ZINTERCARD ZINTERSTORE "
              "ZLEXCOUNT ZMPOP ZMSCORE ZPOPMAX ZPOPMIN ZRANDMEMBER ZRANGE ZRANGEBYLEX "
              "ZRANGEBYSCORE ZRANGESTORE ZRANK ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK "
              "ZREMRANGEBYSCORE ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE "
              "ZUNION ZUNIONSTORE "
              "PFDEBUG PFSELFTEST "
              "GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO "
              "GEORADIUS_RO GEOSEARCH GEOSEARCHSTORE"},
    {.why = "(not supported by ram yet)", .names = "DEBUG LOLWUT MONITOR"},
    {.why = "(not supported by ram: nodes can leave and leadership can move while clients write)",
     .names = "CLIENT|PAUSE CLIENT|UNPAUSE"},
    {.why = "(not supported by ram: users are replicated with the data)",
     .names = "ACL|LOAD ACL|SAVE"},
    {.why = "(not supported by ram: there are no modules)",
     .names = "MODULE|LOAD MODULE|LOADEX MODULE|UNLOAD"},
    {.why = "(not supported by ram: the data is in memory only; back it up with ram dump)",
     .names = "BGREWRITEAOF BGSAVE LASTSAVE SAVE",
     .for_scripts = false},
    {.why = "(not supported by ram: stop a node with ram leave or SIGTERM)",
     .names = "SHUTDOWN",
     .for_scripts = false},
    {.why = "(not supported by ram: move the leadership with ram transfer)",
     .names = "FAILOVER",
     .for_scripts = false},
    {.why = "(not supported by ram: add a node with ram serve --join; copy data with ram dump and "
            "ram load)",
     .names = "MIGRATE PSYNC REPLCONF REPLICAOF SLAVEOF SYNC",
     .for_scripts = false},
    {.why = "(not supported by ram)",
     .names = "ASKING RESTORE-ASKING SWAPDB",
     .for_scripts = false},
};

// Further names from COMMAND LIST of Redis 7.0, Redis 8.8 and Valkey 9.1, for ACL rules alone.
constexpr MissingCommands kOnlyInRules = {
    .why = {},
    .names =
        "ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN ARMGET "
        "ARMSET ARNEXT AROP ARRING ARSCAN ARSEEK ARSET CLIENT|CAPA CLIENT|IMPORT-SOURCE "
        "CLUSTERSCAN COMMANDLOG HEXPIRE HEXPIREAT HEXPIRETIME HGETEX "
        "HOTKEYS HPERSIST HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HSETEX HTTL INCREX "
        "SCRIPT|SHOW TRIMSLOTS VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER "
        "VRANGE VREM VSETATTR VSIM WAITAOF XACKDEL XCFGSET XDELEX XIDMPRECORD XNACK"};

}  // namespace

void MissingCommands::for_each_name(FunctionRef<void(string_view)> each) const {
  for (size_t end = 0, begin = 0; begin < names.size(); begin = end + 1) {
    end = std::min(names.find(' ', begin), names.size());
    const string_view name = names.substr(begin, end - begin);
    if (find_command(name) == nullptr) each(name);
  }
}

std::span<const MissingCommands> missing_commands() {
  return kMissing;
}

const MissingCommands* find_missing(string_view name) {
  for (const MissingCommands& missing : kMissing) {
    bool found = false;
    missing.for_each_name([&](string_view each) { found |= is_word(name, each); });
    if (found) return &missing;
  }
  return nullptr;
}

string_view why_missing(string_view name) {
  const MissingCommands* const missing = find_missing(name);
  return missing == nullptr ? string_view() : missing->why;
}

bool exists_elsewhere(string_view name) {
  // Redis has many more subcommands of CLUSTER than ram.
  constexpr string_view kOfCluster = "CLUSTER|";
  bool found =
      name.size() > kOfCluster.size() && is_word(name.substr(0, kOfCluster.size()), kOfCluster);
  kOnlyInRules.for_each_name([&](string_view each) { found |= is_word(name, each); });
  return found || find_missing(name) != nullptr;
}

}  // namespace ram::resp
