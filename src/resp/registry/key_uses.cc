#include "resp/registry/key_uses.h"

#include <algorithm>
#include <span>

namespace ram::resp {
namespace {

using std::string_view;

constexpr Uses kNeither{.reads = false, .writes = false};
constexpr Uses kReads{.reads = true, .writes = false};
constexpr Uses kWrites{.reads = false, .writes = true};
constexpr Uses kBoth{};

// RAM.IN leaves it to the command that it runs.
constexpr string_view kLook[] = {"ram.in",
                                 "exists",
                                 "hexists",
                                 "hlen",
                                 "hstrlen",
                                 "llen",
                                 "memory|usage",
                                 "object|encoding",
                                 "object|freq",
                                 "object|idletime",
                                 "object|refcount",
                                 "scard",
                                 "sismember",
                                 "strlen",
                                 "touch",
                                 "type",
                                 "watch",
                                 "xlen",
                                 "zcard"};
constexpr string_view kPlain[] = {"append",
                                  "del",
                                  "expire",
                                  "expireat",
                                  "geoadd",
                                  "hdel",
                                  "hmset",
                                  "hset",
                                  "hsetnx",
                                  "linsert",
                                  "lpush",
                                  "lpushx",
                                  "lrem",
                                  "lset",
                                  "ltrim",
                                  "mset",
                                  "msetnx",
                                  "persist",
                                  "pexpire",
                                  "pexpireat",
                                  "pfadd",
                                  "psetex",
                                  "restore",
                                  "rpush",
                                  "rpushx",
                                  "sadd",
                                  "set",
                                  "setex",
                                  "setnx",
                                  "setrange",
                                  "srem",
                                  "unlink",
                                  "xack",
                                  "xadd",
                                  "xautoclaim",
                                  "xclaim",
                                  "xdel",
                                  "xgroup|create",
                                  "xgroup|destroy",
                                  "xgroup|createconsumer",
                                  "xgroup|setid",
                                  "xsetid",
                                  "xtrim",
                                  "xgroup|delconsumer",
                                  "zadd",
                                  "zrem",
                                  "zremrangebylex",
                                  "zremrangebyrank",
                                  "zremrangebyscore"};
constexpr string_view kStore[] = {"bitop",       "geosearchstore", "sdiffstore",
                                  "sinterstore", "sunionstore",    "zdiffstore",
                                  "zinterstore", "zrangestore",    "zunionstore"};
constexpr string_view kMove[] = {"blmove",   "brpoplpush", "lmove", "rename",
                                 "renamenx", "rpoplpush",  "smove"};
constexpr string_view kCopy[] = {"copy", "georadius", "georadiusbymember", "sort"};
constexpr string_view kMerge[] = {"pfmerge"};

struct Row {
  KeyUses uses;
  std::span<const string_view> names;
};
// What neither flags nor caution say: redis-server's COMMAND has it in its key specifications.
constexpr Row kRows[] = {{{kNeither, kNeither}, kLook}, {{kWrites, kWrites}, kPlain},
                         {{kWrites, kReads}, kStore},   {{kBoth, kWrites}, kMove},
                         {{kReads, kWrites}, kCopy},    {{kBoth, kReads}, kMerge}};

}  // namespace

KeyUses key_uses_of(const Command& command) {
  for (const Row& row : kRows) {
    if (std::ranges::find(row.names, command.name) != row.names.end()) return row.uses;
  }
  return command.has(kReadonly) ? KeyUses{kReads, kReads} : KeyUses{kBoth, kBoth};
}

}  // namespace ram::resp
