// The time of a record, as its operations see it, and ends that are reckoned from it.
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
  // The highest stamp so far. New ends are reckoned from here: if leaders ever disagreed, what one
  // of them sets ends late by the clock of another, never early.
  ElapsedMs elapsed{};
  Level level{};           // the cluster's
  bool is_import = false;  // then a deadline in the past is stored (tables/import_mode.h)
};

// None: beyond 64 bits.
std::optional<End> end_of(const Until& until, const Now& now);
// Whether a write that asks for `until`, which is `end`, erases its key instead.
inline bool erases_key(const Until& until, const End& end, const Now& now) {
  return !until.is_same && end.at <= now.elapsed;
}

}  // namespace ram::value
