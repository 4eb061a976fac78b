// This node's Pub/Sub subscriptions, and the subscriber counts of the whole cluster as other nodes
// have reported them.
//
// Any thread may subscribe or unsubscribe, with immediate effect. Listeners run on the node's
// thread, in log order, as it applies messages. So a subscriber receives every message that is
// published after it subscribed, at any node, because this node cannot have applied that message
// earlier. If the node skips messages by installing a snapshot, all subscriptions end with an error
// that says so.
//
// Thread-safe unless a method says otherwise. Shared: a Subscription may outlive its node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "channels/subscriber_count.h"
#include "ram/message.h"
#include "ram/status.h"

namespace ram::channels {

class Subscriptions : public std::enable_shared_from_this<Subscriptions> {
 public:
  using Listener = std::function<void(Result<Message>)>;

  // kJoining: this node is no member, and would miss what is published. kInvalid, kOverloaded: the
  // name is too long, or there are too many.
  Result<Subscription> subscribe(TopicView topic, Listener listener);

  // See base/listener_limit.h. Existing subscriptions stay.
  void set_memory_limit(size_t bytes) { memory_limit_ = bytes; }

  // count() is the number of subscribers to exactly that topic. reached_by() is the number that a
  // message on `channel` reaches; `channel` must not be a pattern.
  uint64_t count(TopicView topic) const;
  uint64_t reached_by(TopicView channel) const;
  // The number of patterns that have subscribers.
  size_t patterns() const;
  // Calls `each` once for each subscribed name of that kind, without holding a lock.
  void for_each(ChannelKind kind,
                FunctionRef<void(std::string_view name, uint64_t subscribers)> each) const;

  // ---- the node's thread ----

  // `wake` is called, from any thread, when has_waiters() becomes true; never while this is closed.
  // Without it there are no other nodes to wait for.
  void set_wake(std::function<void()> wake);
  // The callbacks of Subscription::when_counted() that have not been taken yet.
  bool has_waiters() const { return has_waiters_.load(std::memory_order_acquire); }
  std::vector<std::function<void()>> take_waiters();

  // Whether this node has no subscribers.
  bool is_empty() const { return listeners_.load(std::memory_order_acquire) == 0; }
  void tell(TopicView channel, std::string_view text);
  // Accepts subscriptions. Call it once this node misses no more messages.
  void open();
  // Ends all subscriptions, because messages were or may have been missed.
  void end_all(const Status& why);
  // The same, but also refuses new subscriptions with `why`, and forgets the other nodes' counts.
  void close(const Status& why);
  // Ends the subscriptions to shard channels outside `kept`.
  void end_outside(SlotRange kept, const Status& why);

  // The counts of all nodes. Holds the lock, so call nothing else of this class meanwhile.
  struct LockedCounts {
    SubscriberCount* operator->() const { return &counts; }

    std::lock_guard<std::mutex> lock;
    SubscriberCount& counts;
  };
  LockedCounts counts() { return {std::lock_guard(mutex_), counts_}; }

 private:
  friend class ram::Subscription;
  using Subscribers = std::vector<std::shared_ptr<Subscription::Inside>>;
  using Listed = std::list<std::shared_ptr<Subscription::Inside>>;

  void remove(Subscription::Inside& subscriber);
  void when_counted(std::function<void()> done);
  bool has_room_for(std::string_view name) const;

  mutable std::mutex mutex_;
  std::atomic<size_t> listeners_{0};
  std::atomic<bool> has_waiters_{false};
  std::atomic<size_t> memory_limit_{0};
  // Under mutex_.
  std::function<void()> wake_;
  std::vector<std::function<void()>> waiters_;
  std::map<Topic, Listed, TopicOrder> topics_;
  size_t name_bytes_ = 0;  // of all subscriptions
  Status closed_ = Status::joining("this node is not part of a cluster yet");
  SubscriberCount counts_;

  Subscribers called_;  // node's thread only; a member so that its memory is reused
};

}  // namespace ram::channels
