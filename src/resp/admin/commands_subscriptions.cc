// SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE, and the commands that unsubscribe.
#include <string>
#include <string_view>
#include <vector>

#include "resp/registry/command_table.h"
#include "resp/registry/request_slots.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace subscriptions_family {

// Redis counts sharded subscriptions separately, and channels and patterns together.
uint64_t count_of(const Topics& topics, ChannelKind kind) {
  if (kind == ChannelKind::kSharded) return topics.count(kind);
  return topics.count(ChannelKind::kPlain) + topics.count(ChannelKind::kPattern);
}

void confirm(std::string_view what, const Topic& topic, const Client& client, Reply& reply) {
  reply.push(3);
  reply.bulk(with_kind_prefix(topic.kind, what));
  reply.bulk(topic.name);
  reply.integer(count_of(client.topics, topic.kind));
}

template <ChannelKind kind>
void begin(ControlCall& call, Reply& reply) {
  for (const std::string_view name : call.words.subspan(1)) {
    const Topic topic{kind, std::string(name)};
    if (call.front().is_cut_off() && !Channels::is_local(topic)) {
      // Also close it: some libraries ignore an error when they resubscribe after a reconnect.
      call.connection().close_after_reply();
      return reply.error(Status::unavailable(std::string(kWhyCutOff)));
    }
    // In a MULTI, the slot may have left since EXEC was checked.
    if (const ShardRouter& router = call.front().shard_router();
        kind == ChannelKind::kSharded && router.has_moved(slots_of_key(name))) {
      return reply.error(router.error_for(slots_of_key(name)));
    }
    const Status done = call.front().channels().subscribe(call.connection(), topic);
    // Not TRYAGAIN: the node has too many subscriptions, and waiting does not help.
    if (done.code() == Code::kOverloaded) return reply.error("ERR " + done.message());
    if (!done.ok()) return reply.error(done);
    confirm("subscribe", topic, call.connection().client(), reply);
  }
}

template <ChannelKind kind>
void end(ControlCall& call, Reply& reply) {
  const Client& client = call.connection().client();
  std::vector<Topic> ended;
  for (const std::string_view name : call.words.subspan(1)) {
    ended.push_back({kind, std::string(name)});
  }
  if (ended.empty()) ended = client.topics.of_kind(kind);
  for (const Topic& topic : ended) {
    call.front().channels().unsubscribe(call.connection(), topic);
    confirm("unsubscribe", topic, client, reply);
  }
  if (!ended.empty()) return;
  reply.push(3);
  reply.bulk(with_kind_prefix(kind, "unsubscribe"));
  reply.null();
  reply.integer(count_of(client.topics, kind));
}

template <bool are_patterns>
AccessNeeds needs_of_subscribe(Words words) {
  return {.channels = words.subspan(1), .channels_are_patterns = are_patterns};
}

constexpr uint32_t kFlags = kPubsub | kLoading | kStale | kListening | kSubscribes;
constexpr std::string_view kReply = "a message for each";

const Command kRows[] = {
    row("psubscribe", "pattern [pattern ...]", -2, kFlags, "O(n), n: patterns",
        "Like SUBSCRIBE, for all channels that match a pattern: `* ? [abc] [^a-z]`, and `\\` to "
        "escape a character. A pattern that matches `+switch-master` gets those messages, too. A "
        "pattern that starts with a wildcard is tested against every message.",
        kReply, begin<ChannelKind::kPattern>, "0.2.0")
        .inspected_by(needs_of_subscribe<true>),
    row("punsubscribe", "[pattern [pattern ...]]", -1, kFlags, "O(n), n: patterns",
        "Unsubscribes from the given patterns, or from all.", kReply, end<ChannelKind::kPattern>,
        "0.2.0"),
    row("ssubscribe", "channel [channel ...]", -2, kFlags, all_keys(use::kNotKey),
        "O(n), n: channels", "Like SUBSCRIBE, for the messages of SPUBLISH.", kReply,
        begin<ChannelKind::kSharded>, "0.2.0")
        .inspected_by(needs_of_subscribe<false>),
    row("subscribe", "channel [channel ...]", -2, kFlags, "O(n), n: channels",
        "Subscribes to the messages that are published on these channels, on any node. Like Redis "
        "Sentinel, the channel `+switch-master` announces a new leader within a second or two, "
        "with the master's name and both addresses.",
        kReply, begin<ChannelKind::kPlain>, "0.2.0")
        .inspected_by(needs_of_subscribe<false>),
    row("sunsubscribe", "[channel [channel ...]]", -1, kFlags, all_keys(use::kNotKey),
        "O(n), n: channels", "Unsubscribes from the given sharded channels, or from all.", kReply,
        end<ChannelKind::kSharded>, "0.2.0"),
    row("unsubscribe", "[channel [channel ...]]", -1, kFlags, "O(n), n: channels",
        "Unsubscribes from the given channels, or from all.", kReply, end<ChannelKind::kPlain>,
        "0.2.0"),
};

}  // namespace subscriptions_family
}  // namespace

std::span<const Command> subscription_commands() {
  return subscriptions_family::kRows;
}

}  // namespace ram::resp
