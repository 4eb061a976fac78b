// Stops a node that would otherwise run beside a member below kLevelServedMin
// (docs/internals/membership.md section 8).
//
// This version cannot serve with such a member, and the raise would end that member. So a node
// looks for one while it has no data, or data below that level. It stops before it has changed
// anything that the old version needs. From the raise on, no answer of another node stops it.
//
// One thread.
#pragma once

#include <string>

#include "node/local_node.h"
#include "node/membership/founding.h"
#include "node/peer/peer_message.h"

namespace ram::node {

// Stops `node` if `standing` is such a member's answer. `address` and `cluster` are the sender's.
void stop_for_old_member(LocalNode& node, const Founding& founding, const std::string& address,
                         ClusterId cluster, const Standing& standing);

}  // namespace ram::node
