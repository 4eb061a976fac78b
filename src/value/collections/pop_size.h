// Refuses an oversized pop without copying its elements. Every node applies a refused pop too, and
// the key stays as it is, so a client can repeat it until the followers lag.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/limits.h"
#include "ram/view.h"

namespace ram::value {

// Whether `part` of `count` elements at one end exceeds the size limit of an answer. This ignores
// the answer's framing, so the caller still checks AnswerList::is_too_large(). Requires: count > 0.
inline bool is_pop_too_large(const View& view, uint64_t count, bool at_tail,
                             std::string_view Element::*part) {
  if (view.bytes() <= kTransactionBytesMax) return false;
  uint64_t bytes = 0;
  view.for_each(at_tail ? view.size() - 1 : 0, at_tail ? Direction::kBackward : Direction::kForward,
                [&](const Element& element) {
                  bytes += (element.*part).size();
                  return --count > 0 && bytes <= kTransactionBytesMax;
                });
  return bytes > kTransactionBytesMax;
}

}  // namespace ram::value
