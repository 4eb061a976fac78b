#include "resp/push/channels.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/channel_patterns.h"
#include "base/glob.h"
#include "base/reason.h"
#include "base/served_slots.h"

namespace ram::resp {
namespace {

// A message whose size counts towards a total for as long as it exists.
class Counted {
 public:
  Counted(std::string bytes, std::shared_ptr<size_t> all)
      : bytes_(std::move(bytes)), all_(std::move(all)) {
    *all_ += bytes_.size();
  }
  ~Counted() { *all_ -= bytes_.size(); }
  Counted(const Counted&) = delete;

  std::string_view view() const { return bytes_; }

 private:
  const std::string bytes_;
  const std::shared_ptr<size_t> all_;
};

}  // namespace

Channels::Channels(Node& node, std::shared_ptr<Completions> completions, Log& log,
                   TopicCounts& topic_counts, const MasterNames& master_names)
    : node_(node),
      completions_(std::move(completions)),
      log_(log),
      topic_counts_(topic_counts),
      sentinel_(node, completions_, master_names) {}

Status Channels::listen(const Topic& topic, TopicSubscribers& group) {
  const auto hear = [completions = completions_,
                     number = group.number](const Result<Message>& message) {
    completions->push_heard(number, message);
  };
  Result<Subscription> made = node_.subscribe(topic.name, hear, topic.kind);
  if (!made.ok()) return made.status();
  group.at_node = *std::move(made);
  return {};
}

void Channels::count(TopicSubscribers& group) {
  if (group.at_node) group.at_node->count_as(group.clients.size());
}

Status Channels::subscribe(Subscriber& subscriber, const Topic& topic) {
  const auto [place, is_new] = by_topic_.try_emplace(topic);
  TopicSubscribers& group = place->second;
  if (is_new) {
    group.number = ++last_number_;
    by_number_.emplace(group.number, place);
    topic_counts_.add(topic);
    sentinel_.want(topic);
  }
  if (!group.at_node) {
    Status joined = listen(topic, group);
    if (!joined.ok() && !SentinelEvents::is_known(topic)) {
      if (is_new) drop(place);
      return joined;
    }
    some_wait_ |= !joined.ok();
  }
  group.clients.emplace(subscriber.state().id, &subscriber);
  count(group);
  // The confirmation waits for the first view: a change right after it must make an event.
  if (sentinel_.lacks_view_for(topic)) {
    ++subscriber.state().uncounted;
    sentinel_.poll_for(subscriber.state().id);
  }
  // Nobody can publish on a local topic, so its count does not matter.
  if (subscriber.state().topics.add(topic) && !is_local(topic)) {
    hold_until_counted(subscriber, group);
  }
  return {};
}

void Channels::unsubscribe(Subscriber& subscriber, const Topic& topic) {
  if (!subscriber.state().topics.remove(topic)) return;
  const auto place = by_topic_.find(topic);
  leave(subscriber, place->second);
  held_switches_.forget(subscriber, topic);
  hold_until_counted(subscriber, place->second);
  if (place->second.clients.empty()) drop(place);
}

void Channels::forget(Subscriber& subscriber) {
  for (const Topic& topic : std::exchange(subscriber.state().topics, {})) {
    const auto place = by_topic_.find(topic);
    leave(subscriber, place->second);
    held_switches_.forget(subscriber, topic);
    if (place->second.clients.empty()) drop(place);
  }
}

size_t Channels::subscribers(const Topic& topic) const {
  const auto place = by_topic_.find(topic);
  return place == by_topic_.end() ? 0 : place->second.clients.size();
}

void Channels::for_each_topic(ChannelKind kind, FunctionRef<void(const std::string&)> each) const {
  for (auto place = by_topic_.lower_bound({kind, ""});
       place != by_topic_.end() && place->first.kind == kind; ++place) {
    each(place->first.name);
  }
}

void Channels::leave(Subscriber& subscriber, TopicSubscribers& group) {
  group.clients.erase(subscriber.state().id);
  count(group);
}

void Channels::hold_until_counted(Subscriber& subscriber, const TopicSubscribers& group) {
  if (!group.at_node) return;
  ++subscriber.state().uncounted;
  group.at_node->when_counted([completions = completions_, client = subscriber.state().id] {
    completions->push_counted(client);
  });
}

void Channels::on_counted(Subscriber& subscriber) {
  if (--subscriber.state().uncounted == 0) subscriber.release_output();
}

bool Channels::is_local(const Topic& topic) {
  return SentinelEvents::is_known(topic) || topic.name == kInvalidationChannel;
}

bool Channels::has_cluster_topics() const {
  return std::ranges::any_of(by_topic_, [](const auto& group) { return !is_local(group.first); });
}

void Channels::drop(SubscribersByTopic::iterator place) {
  sentinel_.forget(place->first);
  by_number_.erase(place->second.number);
  topic_counts_.remove(place->first);
  by_topic_.erase(place);
}

// ---- delivery ----

SharedBytes Channels::encode(const Topic& topic, const Completed::Heard& heard,
                             Version version) const {
  constexpr size_t kFramingBytesMax = 80;
  std::string bytes;
  bytes.reserve(topic.name.size() + heard.channel.size() + heard.text.size() + kFramingBytesMax);
  Reply reply(bytes, version);
  const bool is_pattern = topic.kind == ChannelKind::kPattern;
  reply.push(is_pattern ? 4 : 3);
  reply.bulk(with_kind_prefix(topic.kind, "message"));
  if (is_pattern) reply.bulk(topic.name);
  reply.bulk(heard.channel);
  reply.bulk(heard.text);
  return share(std::move(bytes));
}

SharedBytes Channels::share(std::string bytes) const {
  // The budget counts its size, and slow subscribers may keep it for long.
  constexpr size_t kSpareBytesMax = 1024;
  if (bytes.capacity() - bytes.size() > kSpareBytesMax) bytes.shrink_to_fit();
  const auto counted = std::make_shared<const Counted>(std::move(bytes), unread_bytes_);
  return SharedBytes(counted, counted->view());
}

void Channels::tell(const Topic& topic, const TopicSubscribers& group,
                    const Completed::Heard& heard) {
  std::array<SharedBytes, 2> bytes;
  for (const auto& [id, subscriber] : group.clients) {
    const Version version = subscriber->state().version;
    SharedBytes& mine = bytes[version == Version::k3 ? 1 : 0];
    if (mine.empty()) mine = encode(topic, heard, version);
    subscriber->tell(mine);
  }
}

void Channels::tell_sentinel_events() {
  std::map<std::string, std::vector<SentinelEvent>> by_own_way;
  for (const Topic& topic : sentinel_.topics()) {
    for (const auto& [id, subscriber] : by_topic_.at(topic).clients) {
      const SubscriberState& state = subscriber->state();
      const auto [events, is_new] = by_own_way.try_emplace(state.unadvertised_address);
      if (is_new) events->second = sentinel_.events(state.unadvertised_address);
      for (const SentinelEvent& event : events->second) {
        if (!event.is_for(topic)) continue;
        const Completed::Heard heard{
            SentinelEvents::kNumber, std::string(event.channel), event.text, {}};
        const SharedBytes message = encode(topic, heard, state.version);
        if (!held_switches_.hold(*subscriber, topic, message)) subscriber->tell(message);
      }
    }
  }
}

void Channels::deliver(const Completed::Heard& heard) {
  if (heard.topic == SentinelEvents::kNumber) {
    while (sentinel_.update()) {
      held_switches_.on_change(sentinel_.before(), sentinel_.now());
      tell_sentinel_events();
    }
    return held_switches_.on_view(sentinel_.has_master() ? &sentinel_.now() : nullptr);
  }
  const auto found = by_number_.find(heard.topic);
  if (found == by_number_.end()) return;  // nobody wants it any more
  auto& [topic, group] = *found->second;
  if (heard.ended.ok()) return tell(topic, group, heard);
  if (reason_of(heard.ended) == Reason::kSlotNotServed) return unsubscribe_all(found->second);
  group.at_node.reset();
  if (SentinelEvents::is_known(topic)) {
    some_wait_ = true;
  } else {
    dismiss(group, heard.ended.message());
  }
}

bool Channels::is_light(const Completed::Heard& heard) const {
  constexpr size_t kClientsMax = 4;
  // After a change of rights, a delivery checks all topics of its client again.
  constexpr size_t kTopicsMax = 64;
  const auto found = by_number_.find(heard.topic);
  if (heard.topic == SentinelEvents::kNumber || !heard.ended.ok() || found == by_number_.end()) {
    return false;
  }
  const auto& clients = found->second->second.clients;
  return clients.size() <= kClientsMax && std::ranges::all_of(clients, [](const auto& client) {
           return client.second->state().topics.size() <= kTopicsMax;
         });
}

void Channels::end_outside(SlotRange range) {
  for (const auto& [topic, group] : by_topic_) {
    if (topic.kind == ChannelKind::kSharded && !range.has_key(topic.name)) {
      completions_->push_heard(group.number, not_served());
    }
  }
}

// As in Redis Cluster, whose clients then subscribe at the slot's new shard.
void Channels::unsubscribe_all(SubscribersByTopic::iterator group) {
  const Topic& topic = group->first;
  for (const auto& [id, subscriber] : group->second.clients) {
    SubscriberState& state = subscriber->state();
    state.topics.remove(topic);
    std::string bytes;
    Reply reply(bytes, state.version);
    reply.push(3);
    reply.bulk(with_kind_prefix(topic.kind, "unsubscribe"));
    reply.bulk(topic.name);
    reply.integer(uint64_t{state.topics.count(topic.kind)});
    subscriber->tell(share(std::move(bytes)));
  }
  drop(group);
}

void Channels::tell_here(std::string_view channel, std::string_view text) {
  const Completed::Heard heard{.topic = UINT64_MAX,  // nobody's subscription
                               .channel = std::string(channel),
                               .text = std::string(text),
                               .ended = {}};
  const auto plain = by_topic_.find({ChannelKind::kPlain, heard.channel});
  if (plain != by_topic_.end()) tell(plain->first, plain->second, heard);
  channel_patterns::for_each_candidate(by_topic_, channel, [&](const auto& pattern) {
    if (glob_match(pattern.first.name, channel)) tell(pattern.first, pattern.second, heard);
  });
}

void Channels::dismiss(const TopicSubscribers& group, std::string_view why) {
  for (const auto& [id, subscriber] : group.clients) {
    if (!subscriber->is_open()) continue;
    ++ended_;
    why_ended_ = why;
    subscriber->dismiss(why);
  }
}

void Channels::dismiss_all(std::string_view why) {
  for (const auto& [topic, group] : by_topic_) {
    if (!is_local(topic)) dismiss(group, why);
  }
}

void Channels::dismiss_key_event_subscribers(std::string_view why) {
  constexpr std::string_view kPrefix = "__key";
  for (const auto& [topic, group] : by_topic_) {
    const std::string_view name = topic.name;
    const size_t wildcard = name.find_first_of("*?[\\");
    const bool may_match =
        name.starts_with(kPrefix) ||
        (topic.kind == ChannelKind::kPattern && kPrefix.starts_with(name.substr(0, wildcard)));
    if (may_match) dismiss(group, why);
  }
}

void Channels::sweep() {
  held_switches_.sweep();
  sentinel_.poll();
  if (std::exchange(some_wait_, false)) {
    for (auto& [topic, group] : by_topic_) {
      if (group.at_node || !SentinelEvents::is_known(topic)) continue;
      some_wait_ |= !listen(topic, group).ok();
      count(group);
    }
  }
  if (const size_t ended = std::exchange(ended_, 0); ended > 0) {
    log_.warning("closed subscribers=" + std::to_string(ended) +
                 ", so that they notice what they may have missed: " + why_ended_);
  }
}

}  // namespace ram::resp
