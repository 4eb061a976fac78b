// The time of a record as its operations see it, and the expiry times computed from it.
//
// Pure functions.
#pragma once

#include <optional>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "base/level.h"
#include "value/operation.h"

namespace ram::value {

struct Now {
  // The record's own stamps.
  ElapsedMs stamp{};
  WallMs wall{};
  // The highest timestamp so far. New expiry times count from here. So if leaders' clocks disagree,
  // a key can expire late, but never early.
  ElapsedMs elapsed{};
  Level level = kLevelServedMin;  // the cluster's
  bool is_import = false;         // then a deadline in the past is stored (tables/import_mode.h)
};

// Returns the expiry time for `until`, or nullopt if it overflows 64 bits.
std::optional<End> end_of(const Until& until, const Now& now);
// Whether a write erases its key because the expiry time is already past. `end` is end_of(until).
inline bool erases_key(const Until& until, const End& end, const Now& now) {
  return !until.is_same && end.at <= now.elapsed;
}

}  // namespace ram::value
