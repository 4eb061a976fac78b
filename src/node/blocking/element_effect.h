// What an operation may do to the elements that blocked calls wait for, as far as that is known
// before it runs. An unlisted operation may do anything. The listed ones are those that producers
// send at a high rate, which must not take a round trip each.
//
// Any thread.
#pragma once

#include <cstdint>

#include "value/operation.h"

namespace ram::node {

struct ElementEffect {
  // More than a key holds, and small enough that sums cannot overflow.
  static constexpr uint64_t kMany = uint64_t{1} << 32;
  static constexpr uint64_t kAll = UINT64_MAX;

  uint64_t adds = kMany;  // at most
  uint64_t keeps = 0;     // it leaves the elements alone if the key has at most so many
};

// `previous` is the operation before it in its transaction.
ElementEffect element_effect(const value::Operation& operation, const value::Operation& previous);

}  // namespace ram::node
