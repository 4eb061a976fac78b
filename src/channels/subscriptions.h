// Who listens at this node to what is published; and how many do in the whole cluster, as far as
// other nodes have said.
//
// Listeners come and go in any thread, at once. They hear in the node's own, what it applies, in
// the order of the log. So a message that is published after somebody subscribed, at whichever
// node, reaches him: this node has not applied it before. If it never will, since it took over a
// whole state instead, all subscriptions end, and are told why.
//
// Thread-safe where nothing else is said. Shared: a Subscription may outlive its node.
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

  // Subscribers to just that, and those that a message on `channel` reaches. (No pattern.)
  uint64_t count(TopicView topic) const;
  uint64_t reached_by(TopicView channel) const;
  // The number of patterns that have subscribers.
  size_t patterns() const;
  // Each name of that kind once. No lock is held while `each` is called.
  void for_each(ChannelKind kind,
                FunctionRef<void(std::string_view name, uint64_t subscribers)> each) const;

  // ---- the node's thread ----

  // `wake` is called, from any thread, when has_waiters() becomes true; never while this is closed.
  // Without it there are no other nodes to wait for.
  void set_wake(std::function<void()> wake);
  // The callbacks of Subscription::when_counted() that have not been taken yet.
  bool has_waiters() const { return has_waiters_.load(std::memory_order_acquire); }
  std::vector<std::function<void()>> take_waiters();

  // Nobody here has to be told anything.
  bool is_empty() const { return listeners_.load(std::memory_order_acquire) == 0; }
  void tell(TopicView channel, std::string_view text);
  // From now on nothing is missed here.
  void open();
  // Something was, or may have been.
  void end_all(const Status& why);
  // The same, and nobody can subscribe, for this reason; nor is anything known of others.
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
  using Ears = std::vector<std::shared_ptr<Subscription::Inside>>;
  using Listed = std::list<std::shared_ptr<Subscription::Inside>>;

  void remove(Subscription::Inside& ear);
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

  Ears called_;  // the node's thread: kept for its memory
};

}  // namespace ram::channels
