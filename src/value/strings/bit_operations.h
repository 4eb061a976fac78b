// BITOP, and the operations of level 3 with which every node computes its result, so that the log
// need not carry it.
//
// Immutable.
#pragma once

#include <cstdint>
#include <string>

#include "ram/view.h"
#include "value/operation.h"
#include "value/strings/byte_kernels.h"

namespace ram::value {

// Joins the key's string to the element in the hand, by the BitJoin in `delta`. An absent key and
// an empty hand are empty strings.
inline constexpr OperationKind kCombineBits{179};
// Puts the element in the hand, and empties the hand. Fails with kOverflow if it is longer than
// `delta`, so the memory that it needs is known in advance.
inline constexpr OperationKind kStoreBits{180};

// The work of kCombineBits, by the length of its result. That of kStoreBits is the length itself.
constexpr uint64_t work_of_combining(uint64_t bytes) {
  return bytes / 4;
}

// The shorter string is padded with zeros.
void join_string(BitJoin how, std::string& into, const View& other);

}  // namespace ram::value
