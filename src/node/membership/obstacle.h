// Why a member cannot acknowledge a write now. One that answers may still be unable to.
// Reporter::obstacle_of() decides that for leaving, eviction, other changes and the status.
//
// Values.
#pragma once

#include <cstdint>
#include <functional>

#include "base/clock.h"
#include "consensus/configuration.h"

namespace ram::node {

// If several apply, the first counts.
enum class Obstacle : uint8_t {
  kNone,
  kUnreachable,  // also while it loads its directory
  kSnapshot,     // it needs one, and cannot vote while it installs that
  kDiskFull,
  kDiskSlow,
  kBehind,  // it receives no entries, or lacks some that were committed long ago
};

using ObstacleOf = std::function<Obstacle(Instant now, const consensus::Server& member)>;

}  // namespace ram::node
