// The positions between two bounds. A range that ends in its first leaf takes only one descent.
//
// Pure functions.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>

#include "tree/element.h"
#include "tree/node.h"
#include "tree/version.h"

namespace ram::tree {

// From `low` on, up to `high`. Requires: low <= high, and the tree is keyed.
inline Positions positions_between(const Node& root, const Bound& low, const Bound& high,
                                   bool includes_high) {
  Path path;
  descend(root, low, path);
  const uint64_t first = position_of(path);
  const uint64_t leaf_start = first - path.index[0];
  const Node& leaf = *path.node[0];
  const Leaf::Reader elements(leaf.leaf());
  const bool ends_in_leaf = high <= elements[leaf.slots - 1U].bound();
  // Most ranges in one leaf have at most one element.
  for (size_t i = path.index[0]; ends_in_leaf && i <= path.index[0] + 1U; ++i) {
    const std::strong_ordering order = high <=> elements[i].bound();
    if (std::is_lteq(order))
      return {first, leaf_start + i + (std::is_eq(order) && includes_high ? 1 : 0)};
  }
  const bool has_high = descend(ends_in_leaf ? leaf : root, high, path);
  const uint64_t last = ends_in_leaf ? leaf_start + path.index[0] : position_of(path);
  return {first, last + (has_high && includes_high ? 1 : 0)};
}

}  // namespace ram::tree
