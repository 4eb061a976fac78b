// What a node's reason for having no read lease says about its service.
//
// A pure function.
#pragma once

#include "ram/node_status.h"

namespace ram {

// The node hears its leader, and has no lease only because one of the two wants none.
inline bool reads_through_leader(const NodeStatus& node) {
  return node.lease_reason == NoLease::kNotAsked || node.lease_reason == NoLease::kLeaderHasNone ||
         (node.lease_reason == NoLease::kClock && !node.clock_distrusted);
}

}  // namespace ram
