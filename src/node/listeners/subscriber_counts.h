// Sends this node's subscriber counts to the other members, and receives theirs
// (channels/subscriber_count.h). They are not part of the replicated state.
//
// One update is in flight to each member. Its acknowledgement says what the member has, and so what
// to send next. Changes go out with the next heartbeat, or at once if a subscriber waits for them.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "channels/subscriptions.h"
#include "node/local_node.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class SubscriberCounts {
 public:
  // Both outlive this.
  SubscriberCounts(LocalNode& node, channels::Subscriptions& audience)
      : node_(node), audience_(audience) {}
  // Releases all waiters.
  ~SubscriberCounts();
  SubscriberCounts(const SubscriberCounts&) = delete;
  SubscriberCounts& operator=(const SubscriberCounts&) = delete;

  // Call beat() with each heartbeat, and turn() in each pass. Both require a replica.
  void beat(Instant now);
  void turn(Instant now);
  // `member` has restarted, and numbers its changes anew.
  void forget(NodeId member);

  void on_message(Instant now, const Peer& from, const Heading& heading, const SubscriberUpdate& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const SubscriberAck& m);

 private:
  struct Waiters {
    uint64_t change;  // the change that the other members must acknowledge
    Instant since;
    std::vector<std::function<void()>> done;
  };
  struct Receiver {
    channels::CountPosition position = {};
    Instant answered = Instant::min();
    Nonce question = {};  // of the update in flight; 0: there is none
    Instant asked = {};
    bool is_late = false;  // it missed a deadline, and is not waited for until it answers
  };

  void stop_counting(NodeId member);
  void send(Instant now, bool even_if_unchanged);
  void send_update(Instant now, NodeId member, bool even_if_unchanged);
  void release(Instant now);

  LocalNode& node_;
  channels::Subscriptions& audience_;
  uint64_t beats_ = 0;
  uint64_t questions_ = 0;
  std::map<NodeId, Instant> heard_;
  bool has_forgotten_ = false;  // counts that are still to be removed
  std::map<NodeId, Receiver> receivers_;
  std::deque<Waiters> waiters_;  // oldest first
};

}  // namespace ram::node
