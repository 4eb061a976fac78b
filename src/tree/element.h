// What a tree holds, and in which order. Pure functions.
#pragma once

#include <bit>
#include <compare>
#include <cstdint>
#include <string_view>

#include "base/floating_point.h"

namespace ram::tree {

// Counts in inner nodes have 32 bits. Callers refuse the element after this many.
inline constexpr uint64_t kElementsMax = 0xffff'ffff;

// Keyed trees are sorted by (prefix, key), and keys compare as unsigned bytes.
enum class Order : uint8_t {
  kPosition,  // lists: elements have a value and no key
  kBytes,     // the prefix is 0
  kHashed,    // hashes and sets: the prefix is hash_prefix(key)
  kScored,    // sorted sets: the prefix is score_prefix(score), the key is the member; no values
};

// 32 bits, with a constant seed: the same on every node. Part of the state's format.
uint32_t hash_prefix(std::string_view key);

// Prefixes compare as their scores do. -0 becomes 0. Requires: `score` is not NaN.
constexpr uint64_t score_prefix(double score) {
  constexpr uint64_t kSign = uint64_t{1} << 63;
  const auto bits = std::bit_cast<uint64_t>(without_negative_zero(score));
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}
constexpr double score_of(uint64_t prefix) {
  constexpr uint64_t kSign = uint64_t{1} << 63;
  return std::bit_cast<double>((prefix & kSign) != 0 ? prefix ^ kSign : ~prefix);
}

// A place in a keyed tree, whether or not an element is there. {prefix} is before all elements
// with that prefix, and {prefix + 1} is after them.
struct Bound {
  uint64_t prefix = 0;
  std::string_view key = {};

  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 takes the implicit 0 for a pointer
  friend std::strong_ordering operator<=>(const Bound&, const Bound&) = default;
};

// Key and value may each be as long as a string.
struct Element {
  uint64_t prefix = 0;
  std::string_view key = {};
  std::string_view value = {};
  bool flag = false;  // stored, digested and sent; see also deadlines.h

  Bound bound() const { return {prefix, key}; }
  double score() const { return score_of(prefix); }

  friend bool operator==(const Element&, const Element&) = default;
};

// The positions [first, last).
struct Positions {
  uint64_t first = 0;
  uint64_t last = 0;
};

}  // namespace ram::tree
