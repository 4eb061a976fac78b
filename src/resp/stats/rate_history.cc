#include "resp/stats/rate_history.h"

#include <algorithm>
#include <chrono>

namespace ram::resp {

void Pulse::beat(const CommandStats& stats, WallMs at, Duration since) {
  const CommandCounts all = stats.sum();
  const Latencies now = all.latencies.since(latencies_);
  const uint64_t failed = all.failed - failed_;
  latencies_ = all.latencies;
  failed_ = all.failed;

  const double seconds = std::chrono::duration<double>(since).count();
  const Beat beat{.at = at,
                  .calls_per_second = static_cast<double>(now.count()) / seconds,
                  .failed_per_second = static_cast<double>(failed) / seconds,
                  .median = now.quantile(0.5),
                  .slowest_in_100 = now.quantile(0.99)};
  if (beats_.size() < kBeats) {
    beats_.push_back(beat);
  } else {
    beats_[next_] = beat;
    next_ = (next_ + 1) % kBeats;
  }
}

void Pulse::count_anew() {
  latencies_ = {};
  failed_ = 0;
}

std::vector<Beat> Pulse::beats() const {
  std::vector<Beat> in_order(beats_);
  std::rotate(in_order.begin(), in_order.begin() + static_cast<std::ptrdiff_t>(next_),
              in_order.end());
  return in_order;
}

}  // namespace ram::resp
