// Index ranges within a value, as used by GETRANGE, BITCOUNT and BITPOS.
//
// These functions keep no state of their own.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ram::resp {

// An inclusive range. Indexes start at 0. Negative indexes count from the end: -1 is the last.
struct Range {
  int64_t first = 0;
  int64_t last = -1;

  bool is_empty() const { return first > last; }

  // Resolves the range for a value of `size` elements. Indexes before the start are clamped to 0,
  // and `last` is clamped to the last element.
  Range within(int64_t size) const {
    const auto place = [size](int64_t at) { return std::max<int64_t>(at < 0 ? at + size : at, 0); };
    return {.first = place(first), .last = std::min(place(last), size - 1)};
  }
  // Like within(), but returns an empty range if both indexes are negative and `first` > `last`.
  Range in_order_within(int64_t size) const {
    return first < 0 && last < 0 && is_empty() ? Range() : within(size);
  }
};

}  // namespace ram::resp
