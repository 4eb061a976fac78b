// View::for_each() in the forward direction, without a call for each element.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "ram/view.h"
#include "tree/element.h"
#include "tree/walk.h"
#include "value/collections/inline_collection.h"
#include "value/collections/packed_set.h"
#include "value/collections/tree_element.h"
#include "value/collections/views.h"
#include "value/decimal.h"

namespace ram::value {

// Calls each(const Element&) from the rank `first` on, until it returns false or the collection
// ends. A member of a packed set is valid only during its call. Requires: first < view.size().
template <bool kMayBeSet = true, class Each>
[[gnu::always_inline]] inline void walk_forward(const View& view, uint64_t first, Each&& each) {
  const Kind kind = view.kind();
  if (Views::is_tree(view)) {
    // The attribute of a lambda has no standard syntax before C++23.
    const auto pass_on = [&](const tree::Element& element) __attribute__((always_inline)) {
      return each(element_of(kind, element));
    };
    return tree::walk_forward(Views::tree_of(view), first, pass_on);
  }
  if (kMayBeSet && is_packed(Views::inline_bytes(view))) [[unlikely]] {
    const PackedSet set(Views::inline_bytes(view));
    while (first < set.size() && each(Element{.key = Decimal(set[first]).text()})) ++first;
    return;
  }
  InlineReader reader(kind, Views::inline_bytes(view));
  reader.skip(first);
  while (reader.more() && each(reader.next())) {
  }
}

// Calls use(view.at(rank)), but keeps no copy of a packed member.
template <class Use>
void with_element(const View& view, uint64_t rank, Use use) {
  const std::string_view bytes = Views::inline_bytes(view);
  if (Views::is_tree(view) || !is_packed(bytes)) return use(view.at(rank));
  use(Element{.key = Decimal(PackedSet(bytes)[rank]).text()});
}

}  // namespace ram::value
