// From level 3 on, kListPop and kSortedSetPop can carry their own guard.
//
// Pure functions.
#pragma once

#include <cstdint>

#include "base/level.h"
#include "value/cell.h"
#include "value/operation.h"

namespace ram::value {

// As Operation::second: the pop fails with kConditionFailed if its key is absent or has a TTL. So
// its answer is all that is needed to undo it. Level 2 ignores this.
inline constexpr int64_t kPopIsGuarded = 1;

inline bool fails_pop_guard(const Cell& cell, const Operation& pop, const Work& work) {
  return pop.second == kPopIsGuarded && work.now().level >= kLevelThree &&
         (!cell.exists() || cell.end().has_value());
}

}  // namespace ram::value
