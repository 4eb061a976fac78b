// Request rates and latencies of one front in each of the last seconds, for the web page.
//
// Loop thread of the front only.
#pragma once

#include <cstddef>
#include <cstdint>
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

  // Adds a sample. `since` is the time since the previous one, and must be positive.
  void record(const CommandStats& stats, WallMs at, Duration since);
  // Call it when the CommandStats were reset.
  void reset();
  // The oldest first.
  std::vector<RateSample> samples() const;

 private:
  Latencies latencies_;  // of all commands until the last sample
  uint64_t failed_ = 0;
  std::vector<RateSample> samples_;  // a ring, once it is full
  size_t next_ = 0;
};

}  // namespace ram::resp
