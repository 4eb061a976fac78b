#include "channels/subscriptions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/glob.h"
#include "base/home_process.h"
#include "base/limits.h"
#include "channels/patterns.h"

namespace ram {

// A listener. It is in the Subscriptions's lists until it or the subscription has ended.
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
  // Under the Subscriptions's lock.
  uint64_t count = 1;
  bool is_listed = false;
  // Held while the listener is called, which may end its own subscription.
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
  if (inside_->home.is_elsewhere()) return;  // where its locks may be held for ever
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
  audience->count_more({inside_->topic.kind, inside_->topic.name}, subscribers - inside_->count);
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

// What a subscription takes beside its name, about.
constexpr size_t kSubscriptionBytes = 512;

// Each pattern is looked at for each message, on the node's thread: that must not take long,
// however it is made.
constexpr size_t kPatternBytesMax = 256;

Status too_long(std::string_view what, size_t most) {
  return Status::invalid(std::string(what) + " has at most " + std::to_string(most) + " bytes");
}

size_t bytes_of(std::string_view name) {
  return name.size() + kSubscriptionBytes;
}

}  // namespace

// ---- who listens ----

Result<Subscription> Subscriptions::subscribe(TopicView topic, Listener listener) {
  if (topic.kind == ChannelKind::kPattern && topic.name.size() > kPatternBytesMax) {
    return too_long("a channel pattern", kPatternBytesMax);
  }
  if (topic.name.size() > kKeyBytesMax) return too_long("a channel's name", kKeyBytesMax);
  auto ear = std::make_shared<Subscription::Inside>(weak_from_this(), topic, std::move(listener));
  const std::lock_guard lock(mutex_);
  if (!closed_.ok()) return closed_;
  if (bytes_ + bytes_of(topic.name) > kSubscriptionBytesMax) {
    return Status::overloaded("this node has reached its limit for subscriptions, " +
                              std::to_string(kSubscriptionBytesMax >> 20) + " MiB");
  }
  bytes_ += bytes_of(topic.name);
  topics_[ear->topic].push_back(ear);
  ear->is_listed = true;
  count_more(topic, ear->count);
  listeners_.fetch_add(1, std::memory_order_release);
  return Subscription(std::move(ear));
}

void Subscriptions::remove(Subscription::Inside& ear) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(ear.is_listed, false)) return;
  const auto found = topics_.find(ear.topic);
  std::erase_if(found->second, [&ear](const auto& each) { return each.get() == &ear; });
  if (found->second.empty()) topics_.erase(found);
  bytes_ -= bytes_of(ear.topic.name);
  count_more({ear.topic.kind, ear.topic.name}, uint64_t{0} - ear.count);
  listeners_.fetch_sub(1, std::memory_order_release);
}

void Subscriptions::count_more(TopicView topic, uint64_t more) {
  own_.set(topic, own_.count(topic) + more);
}

void Subscriptions::tell(TopicView channel, std::string_view text) {
  {
    const std::lock_guard lock(mutex_);
    const auto call = [this](const Ears& ears) {
      called_.insert(called_.end(), ears.begin(), ears.end());
    };
    if (const auto found = topics_.find(channel); found != topics_.end()) call(found->second);
    if (channel.kind == ChannelKind::kPlain) {
      for_each_candidate(topics_, channel.name, [&](const auto& pattern) {
        if (glob_match(pattern.first.name, channel.name)) call(pattern.second);
      });
    }
  }
  const Result<Message> message = Message{.channel = channel.name, .text = text};
  for (const auto& ear : called_) ear->hear(message);
  called_.clear();
}

void Subscriptions::open() {
  const std::lock_guard lock(mutex_);
  closed_ = Status();
}

void Subscriptions::end_all(const Status& why) {
  Ears all;
  {
    const std::lock_guard lock(mutex_);
    for (auto& [topic, ears] : topics_) std::ranges::move(ears, std::back_inserter(all));
    topics_.clear();
    for (const auto& ear : all) ear->is_listed = false;
    own_.clear();
    bytes_ = 0;
    listeners_.store(0, std::memory_order_release);
  }
  for (const auto& ear : all) ear->hear(why);
}

void Subscriptions::end_outside(SlotRange kept, const Status& why) {
  Ears ended;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [topic, ears] : topics_) {
      if (topic.kind != ChannelKind::kSharded || kept.has_key(topic.name)) continue;
      ended.insert(ended.end(), ears.begin(), ears.end());
    }
  }
  for (const auto& ear : ended) {
    remove(*ear);
    ear->hear(why);
  }
}

void Subscriptions::close(const Status& why) {
  {
    const std::lock_guard lock(mutex_);
    closed_ = why;
    others_.clear();
  }
  end_all(why);
  for (const auto& done : take_waiters()) done();
}

// ---- how many ----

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
  uint64_t count = own_.count(topic);
  for (const auto& [node, theirs] : others_) count += theirs.count(topic);
  return count;
}

uint64_t Subscriptions::reached_by(TopicView channel) const {
  uint64_t reached = count(channel);
  if (channel.kind != ChannelKind::kPlain) return reached;
  // Copied and then matched, as the node's thread waits for the lock.
  std::string names;
  std::vector<std::pair<size_t, uint64_t>> patterns;  // where each ends in `names`; its subscribers
  for (size_t number = 0; number < SubscriberCount::kPatternBuckets; ++number) {
    names.clear();
    patterns.clear();
    {
      const std::lock_guard lock(mutex_);
      const auto add = [&](const SubscriberCount& headcount) {
        for_each_candidate(headcount.bucket(number), channel.name, [&](const auto& pattern) {
          names += pattern.first.name;
          patterns.emplace_back(names.size(), pattern.second);
        });
      };
      add(own_);
      for (const auto& [node, theirs] : others_) add(theirs);
    }
    size_t begin = 0;
    for (const auto& [end, subscribers] : patterns) {
      const std::string_view pattern = std::string_view(names).substr(begin, end - begin);
      if (glob_match(pattern, channel.name)) reached += subscribers;
      begin = end;
    }
  }
  return reached;
}

void Subscriptions::for_each(
    ChannelKind kind, FunctionRef<void(std::string_view name, uint64_t subscribers)> each) const {
  const bool patterns = kind == ChannelKind::kPattern;
  const size_t end = patterns ? SubscriberCount::kPatternBuckets : SubscriberCount::kBuckets;
  for (size_t number = patterns ? 0 : SubscriberCount::kPatternBuckets; number < end; ++number) {
    SubscriberCount::Bucket names;
    {
      const std::lock_guard lock(mutex_);
      const auto add = [&](const SubscriberCount& headcount) {
        for (const auto& [topic, subscribers] : headcount.bucket(number)) {
          if (topic.kind == kind) names[topic] += subscribers;
        }
      };
      add(own_);
      for (const auto& [node, theirs] : others_) add(theirs);
    }
    for (const auto& [topic, subscribers] : names) each(topic.name, subscribers);
  }
}

SubscriberCount::News Subscriptions::news(uint64_t after, size_t bytes_max) const {
  const std::lock_guard lock(mutex_);
  return own_.news(after, bytes_max);
}

uint64_t Subscriptions::last() const {
  const std::lock_guard lock(mutex_);
  return own_.last();
}

uint64_t Subscriptions::hear(NodeId node, SubscriberCount::News news) {
  const std::lock_guard lock(mutex_);
  SubscriberCount& theirs = others_[node];
  theirs.hear(std::move(news));
  return theirs.last();
}

void Subscriptions::forget(NodeId node) {
  const std::lock_guard lock(mutex_);
  others_.erase(node);
}

}  // namespace ram::channels
