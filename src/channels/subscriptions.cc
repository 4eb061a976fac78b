#include "channels/subscriptions.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/channel_patterns.h"
#include "base/glob.h"
#include "base/home_process.h"
#include "base/limits.h"
#include "base/listener_limit.h"

namespace ram {

// A listener. It stays in the lists of Subscriptions until either side ends the subscription.
struct Subscription::Inside {
  Inside(std::weak_ptr<channels::Subscriptions> at, channels::TopicView to,
         channels::Subscriptions::Listener hears)
      : audience(std::move(at)), topic{to.kind, std::string(to.name)}, listener(std::move(hears)) {}

  void hear(const Result<Message>& heard) {
    const std::lock_guard lock(calling);
    if (ended) return;
    ended = !heard.ok();
    listener(heard);
  }

  const std::weak_ptr<channels::Subscriptions> audience;
  const channels::Topic topic;
  // Under the lock of Subscriptions.
  uint64_t count = 1;
  bool is_listed = false;
  std::list<std::shared_ptr<Inside>>::iterator place;  // valid if is_listed
  // Held while the listener runs. It is recursive because a listener may end its own subscription.
  std::recursive_mutex calling;
  bool ended = false;
  const channels::Subscriptions::Listener listener;
  const HomeProcess home;
};

Subscription::Subscription() = default;
Subscription::Subscription(std::shared_ptr<Inside> inside) : inside_(std::move(inside)) {}
Subscription::Subscription(Subscription&& other) noexcept = default;

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  Subscription before(std::exchange(inside_, std::exchange(other.inside_, nullptr)));
  return *this;
}

Subscription::~Subscription() {
  if (inside_ == nullptr) return;
  if (inside_->home.is_elsewhere()) return;  // after a fork, its locks may be held for ever
  if (const auto audience = inside_->audience.lock()) audience->remove(*inside_);
  const std::lock_guard lock(inside_->calling);
  inside_->ended = true;
}

void Subscription::count_as(uint64_t subscribers) {
  if (inside_ == nullptr || inside_->home.is_elsewhere()) return;
  const auto audience = inside_->audience.lock();
  if (audience == nullptr) return;
  const std::lock_guard lock(audience->mutex_);
  if (!inside_->is_listed) return;
  audience->counts_.add(view_of(inside_->topic), subscribers - inside_->count);
  inside_->count = subscribers;
}

void Subscription::when_counted(std::function<void()> done) const {
  if (!done) return;
  const bool is_here = inside_ != nullptr && !inside_->home.is_elsewhere();
  const auto audience = is_here ? inside_->audience.lock() : nullptr;
  audience == nullptr ? done() : audience->when_counted(std::move(done));
}

}  // namespace ram

namespace ram::channels {
namespace {

// The memory of a Redis client's subscription in all layers: a fixed part, and copies of its name.
constexpr size_t kSubscriptionBytes = 1'024;
constexpr size_t kNameCopies = 8;
// Whatever the memory limit, subscriptions may use kListenerBytesMin. For that bound, each counts
// as this size plus one copy of its name.
constexpr size_t kSubscriptionBytesMin = 512;
// for_each() copies so many names at a time, because the node's thread waits for the lock.
constexpr size_t kNamesPerLock = 256;

// The node's thread matches every message against every pattern, so even the worst pattern must
// match quickly.
constexpr size_t kPatternBytesMax = 256;

Status too_long(std::string_view what, size_t most) {
  return Status::invalid(std::string(what) + " has at most " + std::to_string(most) + " bytes");
}

}  // namespace

// ---- subscribers ----

Result<Subscription> Subscriptions::subscribe(TopicView topic, Listener listener) {
  if (topic.kind == ChannelKind::kPattern && topic.name.size() > kPatternBytesMax) {
    return too_long("a channel pattern", kPatternBytesMax);
  }
  if (topic.name.size() > kKeyBytesMax) return too_long("a channel's name", kKeyBytesMax);
  auto subscriber =
      std::make_shared<Subscription::Inside>(weak_from_this(), topic, std::move(listener));
  const std::lock_guard lock(mutex_);
  if (!closed_.ok()) return closed_;
  if (!has_room_for(topic.name)) return too_many_listeners("subscriptions");
  name_bytes_ += topic.name.size();
  Listed& listed = topics_[subscriber->topic];
  subscriber->place = listed.insert(listed.end(), subscriber);
  subscriber->is_listed = true;
  counts_.add(topic, subscriber->count);
  listeners_.fetch_add(1, std::memory_order_release);
  return Subscription(std::move(subscriber));
}

void Subscriptions::remove(Subscription::Inside& subscriber) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(subscriber.is_listed, false)) return;
  const auto found = topics_.find(subscriber.topic);
  found->second.erase(subscriber.place);
  if (found->second.empty()) topics_.erase(found);
  name_bytes_ -= subscriber.topic.name.size();
  counts_.add(view_of(subscriber.topic), uint64_t{0} - subscriber.count);
  listeners_.fetch_sub(1, std::memory_order_release);
}

// Requires: the lock.
bool Subscriptions::has_room_for(std::string_view name) const {
  const size_t count = listeners_ + 1;
  const size_t names = name_bytes_ + name.size();
  return count * kSubscriptionBytesMin + names <= kListenerBytesMin ||
         count * kSubscriptionBytes + names * kNameCopies <= listener_bytes_max(memory_limit_);
}

void Subscriptions::tell(TopicView channel, std::string_view text) {
  {
    const std::lock_guard lock(mutex_);
    const auto call = [this](const Listed& subscribers) {
      called_.insert(called_.end(), subscribers.begin(), subscribers.end());
    };
    if (const auto found = topics_.find(channel); found != topics_.end()) call(found->second);
    if (channel.kind == ChannelKind::kPlain) {
      channel_patterns::for_each_candidate(topics_, channel.name, [&](const auto& pattern) {
        if (glob_match(pattern.first.name, channel.name)) call(pattern.second);
      });
    }
  }
  const Result<Message> message = Message{.channel = channel.name, .text = text};
  for (const auto& subscriber : called_) subscriber->hear(message);
  called_.clear();
}

void Subscriptions::open() {
  const std::lock_guard lock(mutex_);
  closed_ = Status();
}

void Subscriptions::end_all(const Status& why) {
  Subscribers all;
  {
    const std::lock_guard lock(mutex_);
    for (auto& [topic, subscribers] : topics_)
      std::ranges::move(subscribers, std::back_inserter(all));
    topics_.clear();
    for (const auto& subscriber : all) {
      subscriber->is_listed = false;
      counts_.add(view_of(subscriber->topic), uint64_t{0} - subscriber->count);
    }
    name_bytes_ = 0;
    listeners_.store(0, std::memory_order_release);
  }
  for (const auto& subscriber : all) subscriber->hear(why);
}

void Subscriptions::end_outside(SlotRange kept, const Status& why) {
  Subscribers ended;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [topic, subscribers] : topics_) {
      if (topic.kind != ChannelKind::kSharded || kept.has_key(topic.name)) continue;
      ended.insert(ended.end(), subscribers.begin(), subscribers.end());
    }
  }
  for (const auto& subscriber : ended) {
    remove(*subscriber);
    subscriber->hear(why);
  }
}

void Subscriptions::close(const Status& why) {
  {
    const std::lock_guard lock(mutex_);
    closed_ = why;
  }
  end_all(why);
  {
    const std::lock_guard lock(mutex_);
    counts_ = {};
  }
  for (const auto& done : take_waiters()) done();
}

// ---- counts ----

void Subscriptions::set_wake(std::function<void()> wake) {
  const std::lock_guard lock(mutex_);
  wake_ = std::move(wake);
}

void Subscriptions::when_counted(std::function<void()> done) {
  {
    const std::lock_guard lock(mutex_);
    if (wake_ && closed_.ok()) {
      waiters_.push_back(std::move(done));
      if (!has_waiters_.exchange(true)) wake_();
      return;
    }
  }
  done();
}

std::vector<std::function<void()>> Subscriptions::take_waiters() {
  const std::lock_guard lock(mutex_);
  has_waiters_.store(false);
  return std::exchange(waiters_, {});
}

uint64_t Subscriptions::count(TopicView topic) const {
  const std::lock_guard lock(mutex_);
  return count_in(counts_.totals(topic.kind), topic);
}

uint64_t Subscriptions::reached_by(TopicView channel) const {
  uint64_t reached = count(channel);
  if (channel.kind != ChannelKind::kPlain) return reached;
  // Copy the patterns and match them outside the lock, because the node's thread waits for it.
  std::string names;
  std::vector<std::pair<size_t, uint64_t>> patterns;  // where each ends in `names`; its subscribers
  {
    const std::lock_guard lock(mutex_);
    const Counts& all = counts_.totals(ChannelKind::kPattern);
    channel_patterns::for_each_candidate(all, channel.name, [&](const auto& pattern) {
      names += pattern.first.name;
      patterns.emplace_back(names.size(), pattern.second);
    });
  }
  size_t begin = 0;
  for (const auto& [end, subscribers] : patterns) {
    const std::string_view pattern = std::string_view(names).substr(begin, end - begin);
    if (glob_match(pattern, channel.name)) reached += subscribers;
    begin = end;
  }
  return reached;
}

size_t Subscriptions::patterns() const {
  const std::lock_guard lock(mutex_);
  return counts_.totals(ChannelKind::kPattern).size();
}

void Subscriptions::for_each(
    ChannelKind kind, FunctionRef<void(std::string_view name, uint64_t subscribers)> each) const {
  for (std::optional next = Topic{kind, ""}; next;) {
    std::vector<std::pair<Topic, uint64_t>> some;
    {
      const std::lock_guard lock(mutex_);
      const Counts& all = counts_.totals(kind);
      auto at = all.lower_bound(*next);
      for (; at != all.end() && some.size() < kNamesPerLock; ++at) some.emplace_back(*at);
      next = at == all.end() ? std::nullopt : std::optional(at->first);
    }
    for (const auto& [topic, subscribers] : some) each(topic.name, subscribers);
  }
}

}  // namespace ram::channels
