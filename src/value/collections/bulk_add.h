// Adds many elements with the same result as adding them one by one. Elements that belong at the
// end of a tree are written a leaf at a time, which is the usual case when a collection is copied.
//
// Deterministic; not thread-safe.
#pragma once

#include <cstdint>

#include "value/collections/editor.h"
#include "value/operation.h"

namespace ram::value {

// With fewer arguments, add_all() is no faster than a loop.
inline constexpr uint32_t kBulkArgumentsMin = 32;

// The arguments of `operation` are elements, as add_element() writes them. A list gets them at its
// tail. Returns how many were new.
int64_t add_all(Editor& collection, Kind kind, const Operation& operation);

}  // namespace ram::value
