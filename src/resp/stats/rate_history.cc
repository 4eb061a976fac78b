#include "resp/stats/rate_history.h"

#include <algorithm>
#include <chrono>

namespace ram::resp {

void RateHistory::record(const CommandStats& stats, WallMs at, Duration since) {
  const CommandCounts all = stats.sum();
  const Latencies now = all.latencies.since(latencies_);
  const uint64_t failed = all.failed - failed_;
  latencies_ = all.latencies;
  failed_ = all.failed;

  const double seconds = std::chrono::duration<double>(since).count();
  const RateSample sample{.at = at,
                          .calls_per_second = static_cast<double>(now.count()) / seconds,
                          .failed_per_second = static_cast<double>(failed) / seconds,
                          .p50 = now.quantile(0.5),
                          .p99 = now.quantile(0.99)};
  if (samples_.size() < kSamples) {
    samples_.push_back(sample);
  } else {
    samples_[next_] = sample;
    next_ = (next_ + 1) % kSamples;
  }
}

void RateHistory::reset() {
  latencies_ = {};
  failed_ = 0;
}

std::vector<RateSample> RateHistory::samples() const {
  std::vector<RateSample> in_order(samples_);
  std::rotate(in_order.begin(), in_order.begin() + static_cast<std::ptrdiff_t>(next_),
              in_order.end());
  return in_order;
}

}  // namespace ram::resp
