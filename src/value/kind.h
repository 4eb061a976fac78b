// The type of a store's entry: the kind of its value, and whether that is apart from the entry.
//
// Pure functions.
#pragma once

#include <cstdint>

#include "ram/view.h"
#include "tree/element.h"

namespace ram::value {

inline constexpr uint8_t kKinds = 7;
// In a type: a collection is a tree, or a string is paged.
inline constexpr uint8_t kApart = 0x10;

constexpr uint8_t type_of(Kind kind, bool is_apart) {
  return static_cast<uint8_t>(static_cast<uint8_t>(kind) | (is_apart ? kApart : 0));
}
constexpr Kind kind_of(uint8_t type) {
  return static_cast<Kind>(type & (kApart - 1));
}

// The pages of a string are ordered like the elements of a list.
constexpr tree::Order order_of(Kind kind) {
  if (kind == Kind::kHash || kind == Kind::kSet) return tree::Order::kHashed;
  if (kind == Kind::kSortedSet) return tree::Order::kScored;
  return kind == Kind::kList || kind == Kind::kString ? tree::Order::kPosition
                                                      : tree::Order::kBytes;
}

}  // namespace ram::value
