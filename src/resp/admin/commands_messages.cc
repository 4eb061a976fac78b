// PUBLISH SPUBLISH PUBSUB.
#include <string>
#include <string_view>
#include <vector>

#include "base/glob.h"
#include "base/limits.h"
#include "resp/data/common_replies.h"
#include "resp/push/sentinel_events.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
#include "value/key_events.h"

namespace ram::resp {
namespace {
namespace messages_family {

template <Batch& (Batch::*publish)(std::string_view, std::string_view)>
void say(WriteCall& call, Reply& error) {
  if (call.words[1].size() > kKeyBytesMax) {
    return error.error("ERR a channel's name is at most " + std::to_string(kKeyBytesMax) +
                       " bytes");
  }
  if (call.words[1] == value::kCalledChannel) {
    return error.error("ERR this channel is the system's own, and nobody hears it");
  }
  (call.batch.*publish)(call.words[1], call.words[2]);
  call.answer = answer_count;
}

// Subscribers act on what they hear there, and cannot tell who sent it.
bool is_servers_channel(std::string_view channel) {
  return channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@") ||
         channel == kInvalidationChannel ||
         SentinelEvents::is_known({ChannelKind::kPlain, std::string(channel)});
}

void publish(WriteCall& call, Reply& error) {
  if (!is_servers_channel(call.words[1])) return say<&Batch::publish>(call, error);
  error.error("ERR only the server publishes on this channel; use another name");
}

void list(ControlCall& call, ChannelKind kind, Reply& reply) {
  if (call.words.size() > 3) return reply.error(wrong_arity(*find_command(call.words)));
  std::vector<std::string> names;
  call.node().subscribed(kind, [&](std::string_view name, uint64_t) {
    if (call.words.size() == 2 || glob_match(call.words[2], name)) names.emplace_back(name);
  });
  reply.array(names.size());
  for (const std::string& name : names) reply.bulk(name);
}

void count(ControlCall& call, ChannelKind kind, Reply& reply) {
  const Words names = call.words.subspan(2);
  reply.array(2 * names.size());
  for (const std::string_view name : names) {
    reply.bulk(name);
    reply.integer(call.node().subscribers(name, kind));
  }
}

void channels(ControlCall& call, Reply& reply) {
  list(call, ChannelKind::kPlain, reply);
}
void shard_channels(ControlCall& call, Reply& reply) {
  list(call, ChannelKind::kSharded, reply);
}
void numsub(ControlCall& call, Reply& reply) {
  count(call, ChannelKind::kPlain, reply);
}
void shard_numsub(ControlCall& call, Reply& reply) {
  count(call, ChannelKind::kSharded, reply);
}

void numpat(ControlCall& call, Reply& reply) {
  uint64_t patterns = 0;
  call.node().subscribed(ChannelKind::kPattern, [&](std::string_view, uint64_t) { ++patterns; });
  reply.integer(patterns);
}

AccessNeeds needs_of_publish(Words words) {
  return {.channels = words.subspan(1, 1)};
}

constexpr uint32_t kFlags = kPubsub | kLoading | kStale | kInScripts;

const Command kRows[] = {
    row("publish", "channel message", 3, kFast | kPubsub, "O(n), n: patterns, beside a write",
        "Sends a message to the subscribers of a channel. The message is ordered with the writes, "
        "but not stored.",
        "integer: the number of subscribers in the whole cluster, as far as this node knows",
        publish, "0.2.0")
        .inspected_by(needs_of_publish),
    row("pubsub", "subcommand ...", -2, kContainer, "",
        "The subscriptions in the whole cluster. A client that disconnects is counted for up to a "
        "tenth of `--failover-after` longer.",
        "", {}, "0.2.0"),
    row("pubsub|channels", "[pattern]", -2, kFlags, "O(n), n: channels",
        "The channels that have subscribers.", "array", channels, "0.2.0"),
    help_row("pubsub|help"),
    row("pubsub|numpat", "", 2, kFlags, "O(n), n: patterns",
        "The number of patterns that have subscribers.", "integer", numpat, "0.2.0"),
    row("pubsub|numsub", "[channel [channel ...]]", -2, kFlags, "O(n), n: channels",
        "The number of subscribers of each channel, not counting patterns.",
        "array: channel, number, ...", numsub, "0.2.0"),
    row("pubsub|shardchannels", "[pattern]", -2, kFlags, "O(n), n: channels",
        "Like PUBSUB CHANNELS, for sharded channels.", "array", shard_channels, "0.2.0"),
    row("pubsub|shardnumsub", "[channel [channel ...]]", -2, kFlags, "O(n), n: channels",
        "Like PUBSUB NUMSUB, for sharded channels.", "array: channel, number, ...", shard_numsub,
        "0.2.0"),
    row("spublish", "channel message", 3, kFast | kPubsub, one_key(use::kNotKey),
        "O(1), beside a write",
        "Like PUBLISH, for the subscribers of SSUBSCRIBE. Ram has no shards, so sharded channels "
        "are only a separate namespace.",
        "integer: the number of subscribers", say<&Batch::publish_sharded>, "0.2.0")
        .inspected_by(needs_of_publish),
};

}  // namespace messages_family
}  // namespace

std::span<const Command> message_commands() {
  return messages_family::kRows;
}

}  // namespace ram::resp
