// Reads a run of elements a leaf at a time, which takes half the work of a Cursor.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>

#include "tree/node.h"
#include "tree/version.h"

namespace ram::tree {

// Calls each(const Element&) from the position `first` on, until it returns false or the tree ends.
// Requires: first < version.count().
template <class Each>
[[gnu::always_inline]] inline void walk_forward(const Version& version, uint64_t first, Each each) {
  Path path;
  descend(*version.root, first, path);
  do {
    const Leaf::Reader elements(path.node[0]->leaf());
    const size_t slots = path.node[0]->slots;
    for (size_t i = path.index[0]; i < slots; ++i) {
      if (!each(elements[i])) return;
    }
  } while (to_next_leaf(path));
}

}  // namespace ram::tree
