// kListPop and kSortedSetPop can carry their own guard.
//
// Pure functions.
#pragma once

#include <cstdint>

#include "value/cell.h"
#include "value/operation.h"

namespace ram::value {

// As Operation::second: the pop fails with kConditionFailed if its key is absent or has a TTL. So
// its answer is all that is needed to undo it.
inline constexpr int64_t kPopIsGuarded = 1;

inline bool fails_pop_guard(const Cell& cell, const Operation& pop) {
  return pop.second == kPopIsGuarded && (!cell.exists() || cell.end().has_value());
}

}  // namespace ram::value
