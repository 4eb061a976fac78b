// The tips of COMMAND INFO. They tell cluster clients and proxies where to send a command, and how
// to merge the replies. ram itself never reads them.
//
// Source: redis.io, "Redis command tips". A test compares them with those of Redis 7.0.
#include <array>
#include <string>

#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace command_tips {

constexpr std::string_view kVaries = "nondeterministic_output";
constexpr std::string_view kOrderVaries = "nondeterministic_output_order";
constexpr std::string_view kToNodes = "request_policy:all_nodes";
constexpr std::string_view kToShards = "request_policy:all_shards";
constexpr std::string_view kByKeys = "request_policy:multi_shard";
constexpr std::string_view kAllSucceed = "response_policy:all_succeeded";
constexpr std::string_view kSum = "response_policy:agg_sum";
constexpr std::string_view kMinimum = "response_policy:agg_min";
constexpr std::string_view kSpecial = "response_policy:special";

struct Row {
  std::array<std::string_view, 3> tips;
  std::string_view commands;  // each between blanks
};

constexpr Row kRows[] = {
    {{kVaries},
     " client|info client|list cluster|info cluster|links cluster|myshardid cluster|nodes "
     "cluster|replicas cluster|shards cluster|slaves cluster|slots dump hrandfield hscan "
     "object|encoding "
     "object|freq object|idletime object|refcount pttl spop srandmember sscan lastsave time ttl "
     "xadd "
     "xautoclaim xclaim xinfo|consumers xpending xtrim zrandmember zscan "},
    {{kOrderVaries},
     " command command|docs command|info command|list function|list hgetall hkeys hvals "
     "module|list sdiff sinter smembers sunion "},
    {{kByKeys}, " mget "},
    {{kByKeys, kAllSucceed}, " mset msetex "},
    {{kByKeys, kMinimum}, " msetnx "},
    {{kByKeys, kSum}, " del exists touch unlink "},
    {{kToNodes, kAllSucceed},
     " client|setinfo config|set latency|reset script|flush script|load slowlog|reset "},
    {{kToNodes, kVaries}, " slowlog|get "},
    {{kToNodes, kSum, kVaries}, " slowlog|len "},
    {{kVaries, kToNodes, kSpecial},
     " latency|doctor latency|graph latency|histogram latency|history latency|latest "},
    {{kToShards, kAllSucceed},
     " flushall flushdb function|delete function|flush function|load function|restore memory|purge "
     "ping "},
    {{kToShards, kSum}, " dbsize "},
    {{kToShards, kMinimum}, " wait waitaof "},
    {{kToShards, kOrderVaries}, " keys "},
    {{kToShards, kVaries}, " randomkey "},
    {{kToShards, "response_policy:one_succeeded"}, " function|kill script|kill "},
    {{kToShards, "response_policy:agg_logical_and"}, " script|exists "},
    {{kVaries, kToShards, kSpecial},
     " function|stats info memory|doctor memory|malloc-stats memory|stats "},
    {{kVaries, kToShards}, " cluster|slot-stats "},
    {{kVaries, "request_policy:special"}, " scan "},
};

}  // namespace command_tips
}  // namespace

std::vector<std::string_view> tips_of(const Command& command) {
  const std::string wanted = std::string(" ").append(command.name).append(" ");
  for (const command_tips::Row& entry : command_tips::kRows) {
    if (entry.commands.find(wanted) == std::string_view::npos) continue;
    std::vector<std::string_view> tips(entry.tips.begin(), entry.tips.end());
    std::erase(tips, std::string_view());
    return tips;
  }
  return {};
}

}  // namespace ram::resp
