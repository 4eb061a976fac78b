// Turns a node's shares of memory (base/memory_shares.h) into the bounds that its parts apply.
//
// Loop thread only.
#pragma once

#include <cstddef>

#include "base/memory_shares.h"
#include "node/core_options.h"

namespace ram::node {

class LocalNode;

// `usual`, lowered where a share is smaller.
CoreLimits limits_within(CoreLimits usual, const MemoryShares& shares);

// The old versions that one transfer, save or dump may keep, given that it keeps `kept` now. In a
// tight room that depends on what the store holds, so all of them together stay within its share.
size_t old_versions_max(const LocalNode& node, size_t kept);

}  // namespace ram::node
