// Which members have their keys in an order of their own, as the leader knows it.
//
// A node takes the cluster's order at its next start. Until then it says so with each heartbeat;
// who has not said so for two election timeouts is taken to have the cluster's.
//
// One thread.
#pragma once

#include <map>

#include "base/clock.h"
#include "base/ids.h"
#include "node/context.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class KeyOrderReports {
 public:
  // With each heartbeat, at every member. `has_own`: this node has one.
  void beat(const Context& context, bool has_own) {
    std::erase_if(told_, [&](const auto& told) {
      return context.now - told.second >= context.timeouts.key_order_report_lifetime;
    });
    const consensus::Replica& replica = context.replica;
    if (has_own && replica.leader() && !replica.is_leader()) {
      context.peers.post_to(replica.leader(), OwnOrder{replica.term()});
    }
  }
  void hear(const Context& context, NodeId member, const OwnOrder& told) {
    if (told.term == context.replica.term()) told_[member] = context.now;
  }
  // Of another member.
  bool has_own(NodeId member) const { return told_.contains(member); }

 private:
  std::map<NodeId, Instant> told_;  // when last
};

}  // namespace ram::node
