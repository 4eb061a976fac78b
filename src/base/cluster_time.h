// Cluster time: the milliseconds for which the cluster has had a leader, as its leaders count them.
//
// It stops while there is no leader, and never goes back. Expiry uses this time, so neither setting
// a wall clock nor another machine's clock can make a key expire early.
#pragma once

#include <cstdint>

#include "base/clock.h"

namespace ram {

// Never compared with an Instant or a WallMs.
enum class ElapsedMs : int64_t {};

// When a key expires.
struct End {
  ElapsedMs at{};
  WallMs wall{};  // as requested, or by the wall clock when the TTL was set; only for replies

  bool operator==(const End&) const = default;
};

}  // namespace ram
