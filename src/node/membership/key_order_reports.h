// The leader's record of which members still use their own key order, and not the cluster's.
//
// A node adopts the cluster's order at its next start. Until then it reports its own order with
// each heartbeat. A member that has sent no report for two election timeouts is assumed to use the
// cluster's order.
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
  // Every member calls it with each heartbeat. `has_own`: this node uses its own order.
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
  // Requires: `member` is not this node.
  bool has_own(NodeId member) const { return told_.contains(member); }

 private:
  std::map<NodeId, Instant> told_;  // the time of each member's last report
};

}  // namespace ram::node
