// View::for_each() in the forward direction, without a call for each element.
//
// Pure functions.
#pragma once

#include <cstdint>

#include "ram/view.h"
#include "tree/element.h"
#include "tree/walk.h"
#include "value/collections/inline_collection.h"
#include "value/collections/tree_element.h"
#include "value/collections/views.h"

namespace ram::value {

// Calls each(const Element&) from the rank `first` on, until it returns false or the collection
// ends. Requires: first < view.size().
template <class Each>
[[gnu::always_inline]] inline void walk_forward(const View& view, uint64_t first, Each&& each) {
  const Kind kind = view.kind();
  if (Views::is_tree(view)) {
    // The attribute of a lambda has no standard syntax before C++23.
    const auto pass_on = [&](const tree::Element& element) __attribute__((always_inline)) {
      return each(element_of(kind, element));
    };
    return tree::walk_forward(Views::tree_of(view), first, pass_on);
  }
  InlineReader reader(kind, Views::inline_bytes(view));
  reader.skip(first);
  while (reader.more() && each(reader.next())) {
  }
}

}  // namespace ram::value
