// Deadlines of elements. In a kHashed tree, the value of a flagged element begins with an End.
//
// Each node has the earliest deadline of its subtree, so due elements are found in O(height) each.
// An edit resets that number to 0 in the nodes that it changes, and the draft computes it again
// only if the tree has deadlines. So other trees pay nothing, and a 0 that remains means none.
//
// Pure functions, except for update_deadlines().
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/cluster_time.h"
#include "tree/element.h"
#include "tree/node.h"
#include "tree/version.h"

namespace ram::tree {

inline bool has_deadline(const Element& element) {
  return element.flag && element.value.size() >= sizeof(End);
}

inline std::optional<ElapsedMs> earliest_deadline(const Node* node) {
  const auto time = node == nullptr ? 0 : static_cast<int64_t>(node->earliest_deadline);
  return time > 0 ? std::optional(ElapsedMs{time}) : std::nullopt;
}

// The first `limit` positions whose deadlines are before `time`, in ascending order.
std::vector<uint64_t> due_positions(const Version& version, ElapsedMs time, size_t limit);

// Call it after an edit. Requires: no reader can see the nodes of this `birth`.
void update_deadlines(const Node& root, uint64_t birth);
// Saves update_deadlines() a scan of all children of `parent`, if only `child` has changed and the
// result follows from it. `of_parent` and `of_child` are their previous earliest deadlines.
void infer_deadline(const Node& parent, uint64_t of_parent, const Node& child, uint64_t of_child);
// Whether the earliest deadline of `node` is that of its children or elements.
bool has_correct_deadline(const Node& node);

}  // namespace ram::tree
