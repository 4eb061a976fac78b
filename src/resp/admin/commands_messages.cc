// PUBLISH SPUBLISH PUBSUB.
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/server_port.h"
#include "base/glob.h"
#include "base/limits.h"
#include "resp/data/common_replies.h"
#include "resp/push/sentinel_events.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/front.h"
#include "value/keys/key_events.h"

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

// Subscribers act on the messages of these channels, and cannot tell who sent them.
bool is_servers_channel(std::string_view channel) {
  return channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@") ||
         channel == kInvalidationChannel ||
         SentinelEvents::is_known({ChannelKind::kPlain, std::string(channel)});
}

void publish(WriteCall& call, Reply& error) {
  if (!is_servers_channel(call.words[1])) return say<&Batch::publish>(call, error);
  error.error("ERR only the server publishes on this channel; use another name");
}

// Clients of Redis Cluster ask every node, and add up the answers.
bool counts_only_this_node(const ControlCall& call) {
  return call.server().options()->redis_cluster;
}

// Replies with `write(answers, reply)`, where each front has answered `ask(channels)`. Unlike
// ask_every_front(), it also works in a script.
template <class Ask, class Write>
void ask_channels(ControlCall& call, const Ask& ask, const Write& write) {
  Front* const own = &call.front();
  using Answer = decltype(ask(own->channels()));
  call.server().fronts()->ask<Answer>(
      own, [ask](Front& front) { return ask(front.channels()); },
      [own, ask, write, finish = call.later()](std::vector<Answer> answers) {
        finish([own, ask, write, others = std::move(answers)](Reply& reply) {
          std::vector<Answer> all = others;
          all.push_back(ask(own->channels()));
          write(all, reply);
        });
      });
}

// Replies with the topics on this node that match the request's pattern.
void list_on_this_node(ControlCall& call, ChannelKind kind) {
  using Names = std::vector<std::string>;
  const Names patterns(call.words.begin() + 2, call.words.end());
  const auto ask = [kind, patterns](const Channels& channels) {
    Names names;
    channels.for_each_topic(kind, [&](const std::string& name) {
      if (patterns.empty() || glob_match(patterns[0], name)) names.push_back(name);
    });
    return names;
  };
  ask_channels(call, ask, [](const std::vector<Names>& answers, Reply& reply) {
    std::set<std::string_view> all;
    for (const Names& names : answers) all.insert(names.begin(), names.end());
    reply.array(all.size());
    for (const std::string_view name : all) reply.bulk(name);
  });
}

void count_on_this_node(ControlCall& call, ChannelKind kind) {
  using Counts = std::vector<uint64_t>;
  const std::vector<std::string> names(call.words.begin() + 2, call.words.end());
  const auto ask = [kind, names](const Channels& channels) {
    Counts counts;
    counts.reserve(names.size());
    for (const std::string& name : names) counts.push_back(channels.subscribers({kind, name}));
    return counts;
  };
  ask_channels(call, ask, [names](const std::vector<Counts>& answers, Reply& reply) {
    reply.array(2 * names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      uint64_t sum = 0;
      for (const Counts& counts : answers) sum += counts[i];
      reply.bulk(names[i]);
      reply.integer(sum);
    }
  });
}

void list(ControlCall& call, ChannelKind kind, Reply& reply) {
  if (call.words.size() > 3) return reply.error(wrong_arity(*find_command(call.words)));
  if (counts_only_this_node(call)) return list_on_this_node(call, kind);
  std::vector<std::string> names;
  call.node().subscribed(kind, [&](std::string_view name, uint64_t) {
    if (call.words.size() == 2 || glob_match(call.words[2], name)) names.emplace_back(name);
  });
  reply.array(names.size());
  for (const std::string& name : names) reply.bulk(name);
}

void count(ControlCall& call, ChannelKind kind, Reply& reply) {
  if (counts_only_this_node(call)) return count_on_this_node(call, kind);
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
  const bool is_local = counts_only_this_node(call);
  reply.integer(uint64_t{is_local ? call.server().topic_counts().count(ChannelKind::kPattern)
                                  : subscribed_patterns(call.node())});
}

AccessNeeds needs_of_publish(Words words) {
  return {.channels = words.subspan(1, 1)};
}

constexpr uint32_t kFlags = kPubsub | kLoading | kStale | kInScripts;

const Command kRows[] = {
    row("publish", "channel message", 3, kFast | kPubsub, "O(n), n: patterns, beside a write",
        "Sends a message to the subscribers of a channel. The message is ordered with the writes, "
        "but not stored. Other shards get it at most once.",
        "integer: the number of subscribers in the cluster or shard, as far as this node knows",
        publish, "0.2.0")
        .inspected_by(needs_of_publish),
    row("pubsub", "subcommand ...", -2, kContainer, "",
        "The subscriptions in the whole cluster. A client that disconnects is counted for up to a "
        "tenth of `--failover-after` longer. With `--redis-cluster`, only the clients of this node "
        "are counted, as in Redis Cluster.",
        "", {}, "0.2.0"),
    row("pubsub|channels", "[pattern]", -2, kFlags, "O(n), n: channels",
        "The channels that have subscribers.", "array", channels, "0.2.0"),
    help_row("pubsub|help"),
    row("pubsub|numpat", "", 2, kFlags, "O(1)", "The number of patterns that have subscribers.",
        "integer", numpat, "0.2.0"),
    row("pubsub|numsub", "[channel [channel ...]]", -2, kFlags, "O(n), n: arguments",
        "The number of subscribers of each channel, not counting patterns.",
        "array: channel, number, ...", numsub, "0.2.0"),
    row("pubsub|shardchannels", "[pattern]", -2, kFlags, "O(n), n: channels",
        "Like PUBSUB CHANNELS, for sharded channels.", "array", shard_channels, "0.2.0"),
    row("pubsub|shardnumsub", "[channel [channel ...]]", -2, kFlags, "O(n), n: arguments",
        "Like PUBSUB NUMSUB, for sharded channels.", "array: channel, number, ...", shard_numsub,
        "0.2.0"),
    row("spublish", "channel message", 3, kFast | kPubsub, one_key(use::kNotKey),
        "O(1), beside a write",
        "Like PUBLISH, for the subscribers of SSUBSCRIBE. These channels are a separate namespace. "
        "With `--shard`, they have slots as keys do.",
        "integer: the number of subscribers", say<&Batch::publish_sharded>, "0.2.0")
        .inspected_by(needs_of_publish),
};

}  // namespace messages_family
}  // namespace

std::span<const Command> message_commands() {
  return messages_family::kRows;
}

}  // namespace ram::resp
