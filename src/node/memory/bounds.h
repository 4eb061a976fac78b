// Turns a node's shares of memory (base/memory_shares.h) into the bounds that its parts apply.
//
// Loop thread only.
#pragma once

#include <cstddef>

#include "base/memory_shares.h"
#include "node/core_options.h"

namespace ram::node {

class LocalNode;

// Returns `usual`, with each limit lowered to its share if that is smaller.
CoreLimits limits_within(CoreLimits usual, const MemoryShares& shares);

// The bytes of old versions that one snapshot transfer, save or dump may keep, given that it keeps
// `kept` now. If memory is tight, that depends on the size of the store, so that together they stay
// within the store's share.
size_t old_versions_max(const LocalNode& node, size_t kept);

}  // namespace ram::node
