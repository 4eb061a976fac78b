// What a node tells its operator about a leader that contradicts a committed entry
// (docs/internals/libraft.md, "Two histories").
//
// Loop thread only. Both functions require a replica.
#pragma once

#include <string>

#include "base/clock.h"
#include "node/local_node.h"

namespace ram::node {

// Whether messages of such a leader still arrive.
bool hears_other_history(const LocalNode& node, Instant now);

// "WHAT HAPPENED; WHAT TO DO", or empty if no such messages arrive.
std::string other_history_reason(const LocalNode& node, Instant now, NodeId refused);

}  // namespace ram::node
