// The union of large sets, in the order of a set's tree. A merge needs no table of the members that
// it has seen, and a set that gets them in this order is built a leaf at a time.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "tree/element.h"
#include "tree/version.h"

namespace ram::value {

// Calls `bool each(std::string_view)` once for every member of any of `sets`, until it returns
// false. Requires: they are kHashed trees, and none is empty.
template <class Each>
void for_each_merged(std::span<const tree::Version> sets, Each each) {
  struct Head {
    tree::Bound member;
    tree::Cursor* cursor;
  };
  std::vector<tree::Cursor> cursors;
  cursors.reserve(sets.size());
  std::vector<Head> heap;
  for (const tree::Version& set : sets) {
    tree::Cursor& cursor = cursors.emplace_back(set.cursor_at(0));
    heap.push_back({cursor.element().bound(), &cursor});
  }
  std::ranges::make_heap(heap, std::greater(), &Head::member);
  std::optional<tree::Bound> last;
  while (!heap.empty()) {
    std::ranges::pop_heap(heap, std::greater(), &Head::member);
    Head& lowest = heap.back();
    if (last != lowest.member && !each(lowest.member.key)) return;
    last = lowest.member;
    lowest.cursor->next();
    if (lowest.cursor->valid()) {
      lowest.member = lowest.cursor->element().bound();
      std::ranges::push_heap(heap, std::greater(), &Head::member);
    } else {
      heap.pop_back();
    }
  }
}

}  // namespace ram::value
