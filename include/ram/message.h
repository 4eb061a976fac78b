// Messages: what is published on a channel reaches everybody who subscribes to it then, at
// whichever node, in one order for all.
//
//   ram::Result<ram::Subscription> news =
//       node.subscribe("news", [](const ram::Result<ram::Message>& heard) {
//         if (heard.ok()) std::printf("%s\n", std::string(heard->text).c_str());
//       });
//   ram::Result<uint64_t> reached = node.publish("news", "hello");
//
// A message never comes before the data that it speaks of: who hears it finds in its node's memory
// all that was written before it was published. Nothing is kept for those who are away.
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

// What a subscription is to. A channel has any name of at most 65 535 bytes, and comes to be by it.
enum class ChannelKind : uint8_t {
  kPlain,
  kPattern,  // all plain ones whose name matches: * ? [abc] [^a-z] and \ before a plain character
  kSharded,  // those of Redis' SPUBLISH, which have names of their own
};

// Valid while the listener is called.
struct Message {
  std::string_view channel;
  std::string_view text;
};

// Lasts until this goes. Thread-safe but for moves.
class RAM_EXPORT Subscription {
 public:
  Subscription();  // to nothing
  Subscription(Subscription&& other) noexcept;
  Subscription& operator=(Subscription&& other) noexcept;
  // Afterwards the listener is not called any more. If it is being called in another thread, this
  // waits until that is over: hold no lock that it takes.
  ~Subscription();

  // For who hands messages on: is counted as so many subscribers from now on.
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
