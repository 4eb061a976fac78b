// Publish/subscribe: a message reaches everyone who is subscribed to its channel when it is
// published, on any node. All subscribers receive messages in the same order.
//
//   ram::Result<ram::Subscription> news =
//       node.subscribe("news", [](const ram::Result<ram::Message>& heard) {
//         if (heard.ok()) std::printf("%s\n", std::string(heard->text).c_str());
//       });
//   ram::Result<uint64_t> reached = node.publish("news", "hello");
//
// A message never overtakes earlier writes: when a subscriber receives it, reads on that node see
// everything written before it was published. Messages are not stored for absent subscribers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "ram/export.h"

namespace ram {

namespace channels {
class Subscriptions;
}

// The kind of channel to subscribe to. A channel name is any string of at most 65 535 bytes.
// Channels need not be created: using the name is enough.
enum class ChannelKind : uint8_t {
  kPlain,
  kPattern,  // all plain channels that match a glob: * ? [abc] [^a-z], and \ to escape
  kSharded,  // the channels of Redis' SPUBLISH, which have a separate namespace
};

// One message. Its views are valid only during the call to the listener.
struct Message {
  std::string_view channel;
  std::string_view text;
};

// A handle to a subscription. Destroying it unsubscribes. Thread-safe, except for moves.
class RAM_EXPORT Subscription {
 public:
  Subscription();  // an empty handle that is subscribed to nothing
  Subscription(Subscription&& other) noexcept;
  Subscription& operator=(Subscription&& other) noexcept;
  // The listener is not called after the destructor returns. If it is running in another thread,
  // the destructor waits for it, so do not hold a lock that it takes.
  ~Subscription();

  // From now on, this subscription counts as `subscribers` subscribers. For a program that forwards
  // messages to clients of its own.
  void count_as(uint64_t subscribers);

  // Calls `done` once the other nodes count this subscription, as it is now, in the result of a
  // publish. That takes one round trip. A node that does not answer within failover_after is not
  // waited for. `done` runs on the node's thread, or at once in this one, and must not block. It is
  // called even if the Subscription is destroyed first.
  void when_counted(std::function<void()> done) const;

 private:
  friend class channels::Subscriptions;
  struct Inside;
  explicit Subscription(std::shared_ptr<Inside> inside);
  std::shared_ptr<Inside> inside_;
};

}  // namespace ram
