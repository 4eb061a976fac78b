// The operations on lists. Their rows are in list.cc.
//
// An index counts from the head, or from the tail if it is negative: -1 is the last element.
//
// Immutable.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "value/operation.h"

namespace ram::value {

// For pushes, pops and kListPeek: at the tail instead of the head.
inline constexpr uint32_t kListAtTail = kFirstOwnFlag;

// Arguments: elements, which are pushed one after the other. Answer: the new length.
inline constexpr OperationKind kListPush{96};
inline constexpr uint32_t kListPushIfPresent = kFirstOwnFlag << 1U;  // it creates no key

// Pops up to `delta` elements. Answer: a list of them, or nothing if the key is absent.
inline constexpr OperationKind kListPop{97};
// The answer is the first element itself.
inline constexpr uint32_t kListPopAnswersOne = kFirstOwnFlag << 1U;
// One of several pops, of which only the first that finds its key runs. That one fills the hand,
// and its list starts with the key.
inline constexpr uint32_t kListPopOfMany = kFirstOwnFlag << 2U;

// A move is three operations: the first copies an element to the hand, the second pushes it from
// there, and then it is popped. So a list that is moved onto itself is never empty.
inline constexpr OperationKind kListPeek{98};
inline constexpr OperationKind kListPushHand{99};

// Replaces the element at the index `delta`. Fails with kNoKey or kOutOfRange.
inline constexpr OperationKind kListSet{100};
// Keeps the elements from the index `delta` to the index `second`.
inline constexpr OperationKind kListTrim{101};

// These two search. In an attempt they have no limit, and send one of the next two instead.

// Removes the first `delta` elements that equal the argument, the last ones if that is negative, or
// all if it is 0. Answer: how many it removed.
inline constexpr OperationKind kListRemove{102};
// Arguments: a pivot and an element. Answer: the new length; 0 without a key, -1 without the pivot.
inline constexpr OperationKind kListInsert{103};
inline constexpr uint32_t kListInsertAfter = kFirstOwnFlag;

// The argument has runs of elements: for each its first position and its length, as varints. Each
// run is removed before the next is read. Fails with kOutOfRange.
inline constexpr OperationKind kListRemoveAt{104};
// Inserts the argument at the position `delta`. Fails with kOutOfRange.
inline constexpr OperationKind kListInsertAt{105};

// Some consecutive elements of a list.
struct ListRange {
  uint64_t first = 0;
  uint64_t count = 0;
};

// The elements from the index `first` to the index `last`, as far as a list of `size` has them.
constexpr ListRange list_range(int64_t first, int64_t last, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  first = std::max<int64_t>(first < 0 ? first + length : first, 0);
  last = std::min(last < 0 ? last + length : last, length - 1);
  if (first > last) return {};
  return {static_cast<uint64_t>(first), static_cast<uint64_t>(last - first + 1)};
}

// Empty if a list of `size` has no such index.
constexpr std::optional<uint64_t> list_position(int64_t index, uint64_t size) {
  const ListRange range = list_range(index, index, size);
  return range.count == 0 ? std::nullopt : std::optional(range.first);
}

}  // namespace ram::value
