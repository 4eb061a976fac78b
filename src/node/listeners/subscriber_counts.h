// How many subscribe to messages at each member: told to the others with heartbeats, as it changes.
//
// None of it is part of the state. Who missed something asks from where on.
//
// That question also serves as an acknowledgement. While a subscriber waits to be counted, the
// counts go out at once and announce one more change than there is. Each receiver, of any version,
// then asks for the rest, and so says how far it has heard.
//
// One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "base/clock.h"
#include "base/ids.h"
#include "channels/subscriptions.h"
#include "node/context.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class SubscriberCounts {
 public:
  // `audience` keeps them, and outlives this.
  explicit SubscriberCounts(channels::Subscriptions& audience) : audience_(audience) {}
  // Releases all waiters.
  ~SubscriberCounts();
  SubscriberCounts(const SubscriberCounts&) = delete;
  SubscriberCounts& operator=(const SubscriberCounts&) = delete;

  // With each heartbeat. `is_understood`: by all members.
  void beat(const Context& context, bool is_understood);
  // In each pass: takes the audience's new waiters.
  void turn(const Context& context, bool is_understood);
  // From a member.
  void on_message(const Context& context, NodeId from, Subscribers&& told);
  void on_message(const Context& context, NodeId from, const SubscribersQuestion& question);
  // `member` has restarted, and numbers its changes anew.
  void forget(NodeId member);

 private:
  struct Waiter {
    uint64_t change;  // that the others must have heard
    Instant deadline;
    std::function<void()> done;
  };
  struct Receiver {
    uint64_t acknowledged = 0;
    bool is_late = false;  // it missed a deadline, and is not waited for until it answers
  };

  Subscribers news_after(uint64_t after) const;
  void broadcast(const Context& context);
  void release(const Context& context);

  channels::Subscriptions& audience_;
  uint64_t told_ = 0;         // up to where others were told
  uint64_t quiet_beats_ = 0;  // in which there was nothing to tell
  std::map<NodeId, Instant> heard_;
  std::map<NodeId, Receiver> receivers_;
  std::deque<Waiter> waiters_;  // oldest first
};

}  // namespace ram::node
