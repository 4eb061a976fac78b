// How long things last, as far as leases care: all of it follows from two parameters of the cluster
// (docs/internals/read-leases.md section 6, "Defaults"), and the two roundings by which clocks of
// different rates are allowed for.
//
// Values; pure functions.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/clock.h"
#include "base/timeouts.h"

namespace ram::lease {

// Longer spans than this are all the same, and products of them fit.
inline constexpr Duration kForever = std::chrono::hours(24 * 365);

struct Times {
  bool on = true;          // false: nobody is granted anything, and no clock is trusted
  Duration election{};     // Te
  Duration lease{};        // D
  Duration heartbeat{};    // h
  Duration short_lease{};  // D and h at the short pace
  Duration short_heartbeat{};
  Duration sample_gap{};        // the least time between two samples of the commit index
  Duration lag{};               // tau
  Duration backoff_min{};       // of a member that lagged, before it gets a lease again
  Duration backoff_max{};       // after doubling
  Duration backoff_halving{};   // for each time this long held without lag
  uint32_t drift_permille = 0;  // epsilon
  // For how long a late answer lengthens a member's grants (grant_length.h).
  Duration lateness_window = std::chrono::minutes(1);

  // A span that on any other clock is at least `span`: (1+epsilon) times it, rounded up.
  Duration stretched(Duration span) const {
    const int64_t ns = std::clamp(span, -kForever, kForever).count();
    const int64_t more = ns % 1000 * drift_permille;
    return Duration(ns + ns / 1000 * drift_permille + (more + 999) / 1000);
  }
  // A span that on any other clock is at most `span`: divided by (1+epsilon), rounded down.
  Duration shrunk(Duration span) const {
    const int64_t ns = std::clamp(span, -kForever, kForever).count();
    const int64_t by = 1000 + drift_permille;
    return Duration(ns / by * 1000 + ns % by * 1000 / by);
  }

  Times shortened() const {
    Times times = *this;
    times.lease = std::min(lease, short_lease);
    times.heartbeat = short_heartbeat;
    return times;
  }
  // The longest round trip r that leaves a lease no gaps: (D - r) / (1+epsilon) >= r + 2h.
  Duration round_trip_max() const {
    // tidy: timeout: solves that inequality, and sets no timeout
    return (lease - stretched(2 * heartbeat)) * 1000 / (2000 + drift_permille);
  }
};

// Te is `failover_after`. D is 3/5 of it, or less where clocks may differ so much that a new leader
// would have to wait (R4.3: Te >= (1+epsilon)^2 D).
inline Times times_of(bool on, Duration failover_after, uint32_t drift_permille) {
  const Timeouts timeouts(failover_after);
  Times times;
  times.on = on;
  times.election = timeouts.election;
  times.heartbeat = timeouts.long_pace.heartbeat;
  times.short_heartbeat = timeouts.short_pace.heartbeat;
  times.short_lease = timeouts.short_pace.lease;
  times.sample_gap = timeouts.heartbeat_gap_min;
  times.lag = timeouts.lag;
  times.backoff_min = timeouts.lag_backoff_min;
  times.backoff_max = timeouts.lag_backoff_max;
  times.backoff_halving = timeouts.lag_backoff_halving;
  times.drift_permille = drift_permille;
  times.lease = std::min(timeouts.long_pace.lease, times.shrunk(times.shrunk(timeouts.election)));
  return times;
}

}  // namespace ram::lease
