// Parts of a value, as GETRANGE, BITCOUNT and BITPOS name them.
//
// Functions of their arguments.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ram::resp {

// Both ends are included, and counted from 0, or, if negative, from the end: -1 is the last.
struct Range {
  int64_t first = 0;
  int64_t last = -1;

  bool is_empty() const { return first > last; }

  // Where that is in something of `size`. What would be before the beginning is the beginning.
  Range within(int64_t size) const {
    const auto place = [size](int64_t at) { return std::max<int64_t>(at < 0 ? at + size : at, 0); };
    return {.first = place(first), .last = std::min(place(last), size - 1)};
  }
  // The same, but nothing if the ends, both counted from the end, are in the wrong order.
  Range in_order_within(int64_t size) const {
    return first < 0 && last < 0 && is_empty() ? Range() : within(size);
  }
};

}  // namespace ram::resp
