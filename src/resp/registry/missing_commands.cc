#include "resp/registry/missing_commands.h"

#include <algorithm>

#include "base/ascii.h"

namespace ram::resp {
namespace {

using std::string_view;

// With the command table, this covers COMMAND LIST of Redis 7.0, Redis 8.8 and Valkey 9.1. The
// commands that Redis 8.10 has added are those of its release notes. Of Valkey 9.2, it has the path
// hashes.
constexpr MissingCommands kMissing[] = {
    {.why = "(not supported by ram: it shows internals of Redis; use RAM.STATUS and INFO)",
     .names = "DEBUG LOLWUT PFDEBUG PFSELFTEST"},
    {.why = "(not supported by ram: RAM.ONCE makes an XADD idempotent)",
     .names = "XCFGSET XIDMPRECORD"},
    {.why = "(not supported by ram: repeat LMOVE in a script)", .names = "BLMOVEM LMOVEM"},
    {.why = "(not supported by ram: use SDIFFSTORE or SUNIONSTORE)",
     .names = "SDIFFCARD SUNIONCARD"},
    {.why = "(not supported by ram: use HSET)", .names = "HIMPORT"},
    {.why = "(not supported by ram: use ram dump)", .names = "BACKUP"},
    {.why = "(not supported by ram: use SLOWLOG)", .names = "COMMANDLOG"},
    {.why = "(not supported by ram: use redis-cli --hotkeys with an LFU policy)",
     .names = "HOTKEYS"},
    {.why = "(not supported by ram: only Valkey has it; FUNCTION LIST WITHCODE shows functions)",
     .names = "SCRIPT|SHOW"},
    {.why = "(not supported by ram: set members have no TTLs; use hash fields with HEXPIRE)",
     .names = "EXPIREMEMBER EXPIREMEMBERAT PEXPIREMEMBERAT SADDEX"},
    {.why = "(not supported by ram: there is no array type)",
     .names = "ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN "
              "ARMGET ARMSET ARNEXT AROP ARRING ARSCAN ARSEEK ARSET"},
    {.why = "(not supported by ram: there are no path hashes; an ordered table has prefix ranges)",
     .names = "PH*"},
    {.why = "(not supported by ram: there are no vector sets)",
     .names = "VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VREM "
              "VSETATTR VSIM"},
    {.why = "(not supported by ram: every node accepts writes, so clients need no redirects)",
     .names = "CLIENT|CAPA"},
    {.why = "(not supported by ram: keys are not indexed by slot; use SCAN)",
     .names = "CLUSTER|FLUSHSLOT CLUSTER|GETKEYSINSLOT CLUSTERSCAN"},
    {.why = "(not supported by ram: only ram shard split moves slots)",
     .names = "CLUSTER|ADDSLOTS CLUSTER|ADDSLOTSRANGE CLUSTER|CANCELSLOTMIGRATIONS "
              "CLUSTER|DELSLOTS CLUSTER|DELSLOTSRANGE CLUSTER|FLUSHSLOTS CLUSTER|GETSLOTMIGRATIONS "
              "CLUSTER|MIGRATESLOTS CLUSTER|MIGRATION CLUSTER|SETSLOT "
              "CLUSTER|SYNCSLOTS TRIMSLOTS"},
    {.why = "(not supported by ram: manage nodes with ram serve --join, ram leave and ram evict)",
     .names = "CLUSTER|BUMPEPOCH CLUSTER|COUNT-FAILURE-REPORTS CLUSTER|FORGET CLUSTER|MEET "
              "CLUSTER|REPLICATE CLUSTER|RESET CLUSTER|SAVECONFIG CLUSTER|SET-CONFIG-EPOCH"},
    {.why = "(not supported by ram: nodes can leave and leadership can move while clients write)",
     .names = "CLIENT|PAUSE CLIENT|UNPAUSE"},
    {.why = "(not supported by ram: users are replicated with the data)",
     .names = "ACL|LOAD ACL|SAVE"},
    {.why = "(not supported by ram: there are no modules)",
     .names = "MODULE|LOAD MODULE|LOADEX MODULE|UNLOAD BF.* CF.* CMS.* GRAPH.* TDIGEST.* TOPK.*"},
    {.why = "(not supported by ram: there are no modules; scripts can edit JSON with cjson)",
     .names = "JSON.*"},
    {.why = "(not supported by ram: there are no modules and no secondary indexes)",
     .names = "FT.*"},
    {.why = "(not supported by ram: there are no modules; use a stream or a sorted set)",
     .names = "TS.*"},
    {.why = "(not supported by ram: move the leadership with ram transfer)",
     .names = "CLUSTER|FAILOVER FAILOVER",
     .for_scripts = false},
    {.why = "(not supported by ram: add a node with ram serve --join; move from Redis with ram "
            "load --follow; move back with ram dump --format rdb)",
     .names = "CLIENT|IMPORT-SOURCE MIGRATE PSYNC REPLCONF REPLICAOF SLAVEOF SYNC",
     .for_scripts = false},
    {.why = "(not supported by ram: slots never migrate)",
     .names = "RESTORE-ASKING",
     .for_scripts = false},
    {.why = "(not supported by ram: tables cannot be renamed)",
     .names = "SWAPDB",
     .for_scripts = false},
};

// `listed` is a name, or a prefix followed by "*".
bool is_listed_as(string_view name, string_view listed) {
  if (!listed.ends_with('*')) return is_word(name, listed);
  listed.remove_suffix(1);
  return name.size() > listed.size() && is_word(name.substr(0, listed.size()), listed);
}

}  // namespace

void MissingCommands::for_each_name(FunctionRef<void(string_view)> each) const {
  for (size_t end = 0, begin = 0; begin < names.size(); begin = end + 1) {
    end = std::min(names.find(' ', begin), names.size());
    each(names.substr(begin, end - begin));
  }
}

std::span<const MissingCommands> missing_commands() {
  return kMissing;
}

const MissingCommands* find_missing(string_view name) {
  for (const MissingCommands& missing : kMissing) {
    bool found = false;
    missing.for_each_name([&](string_view each) { found |= is_listed_as(name, each); });
    if (found) return &missing;
  }
  return nullptr;
}

string_view why_missing(string_view name) {
  const MissingCommands* const missing = find_missing(name);
  return missing == nullptr ? string_view() : missing->why;
}

bool exists_elsewhere(string_view name) {
  // Each version of Redis adds subcommands of CLUSTER.
  return is_listed_as(name, "CLUSTER|*") || find_missing(name) != nullptr;
}

}  // namespace ram::resp
