// The view of a stored hash. Pure functions.
#pragma once

#include "ram/view.h"
#include "store/entry.h"
#include "value/collections/views.h"

namespace ram::machine {

// Requires: the entry holds a hash.
inline View hash_view(const store::Entry& entry) {
  return entry.is_tree() ? value::Views::of(Kind::kHash, entry.tree())
                         : value::Views::of(Kind::kHash, entry.value());
}

}  // namespace ram::machine
