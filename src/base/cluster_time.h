// Cluster time: the milliseconds since the bootstrap, as the cluster's leaders have measured them.
//
// It omits what they could not measure, such as the time for which all nodes were down. Expiry uses
// this time, so no setting of a wall clock can make a key expire early.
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
