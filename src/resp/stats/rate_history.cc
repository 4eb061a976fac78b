#include "resp/stats/rate_history.h"

#include <chrono>

namespace ram::resp {

void RateHistory::record(const CommandCounts& counts, WallMs at, Duration length) {
  const double seconds = std::chrono::duration<double>(length).count();
  const RateSample sample{
      .at = at,
      .calls_per_second = static_cast<double>(counts.latencies.count()) / seconds,
      .failed_per_second = static_cast<double>(counts.failed) / seconds,
      .p50 = counts.latencies.quantile(0.5),
      .p99 = counts.latencies.quantile(0.99)};
  const std::lock_guard lock(mutex_);
  if (samples_.size() == kSamples) samples_.pop_front();
  samples_.push_back(sample);
}

std::vector<RateSample> RateHistory::samples() const {
  const std::lock_guard lock(mutex_);
  return {samples_.begin(), samples_.end()};
}

}  // namespace ram::resp
