// Why a member cannot acknowledge a write now. One that answers may still be unable to.
// Reporter::obstacle_of() decides that for leaving, eviction, other changes and the status.
//
// Values.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/clock.h"
#include "base/function_ref.h"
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

inline size_t count_voters(const consensus::Configuration& members,
                           FunctionRef<bool(const consensus::Server&)> counts) {
  const auto is_counted = [&](const consensus::Server& server) {
    return server.role == consensus::Role::kVoter && counts(server);
  };
  return static_cast<size_t>(std::ranges::count_if(members.servers, is_counted));
}

}  // namespace ram::node
