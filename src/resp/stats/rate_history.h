// Request rates and latencies of a server in each of the last seconds, for the web page.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <mutex>
#include <vector>

#include "base/clock.h"
#include "resp/stats/command_stats.h"

namespace ram::resp {

// One sampling interval, which is about a second.
struct RateSample {
  WallMs at{};  // its end
  double calls_per_second = 0;
  double failed_per_second = 0;
  // The latencies of its calls; zero if there were none.
  Duration p50{};
  Duration p99{};
};

class RateHistory {
 public:
  static constexpr size_t kSamples = 300;

  // Adds the commands of an interval that ended at `at`. Requires: `length` is positive.
  void record(const CommandCounts& counts, WallMs at, Duration length);
  // The oldest first.
  std::vector<RateSample> samples() const;

 private:
  mutable std::mutex mutex_;
  std::deque<RateSample> samples_;
};

}  // namespace ram::resp
