// Whether memory counts as full, for the cluster's health.
//
// It does when the data is within 1% of its limit and nothing is evicted. Large writes fail before
// that, so it also does after a refused write, until the size of the data or the limit changes.
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/clock.h"

namespace ram::node {

class MemoryPressure {
 public:
  struct Usage {
    size_t bytes = 0;
    size_t limit = 0;
  };

  // With each heartbeat. `evicts`: keys are evicted to make room. `refusals`: how many writes this
  // node has refused for lack of memory so far.
  void update(Instant now, Usage usage, bool evicts, uint64_t refusals) {
    // With over half of the memory free, it is the write that was too large.
    if (std::exchange(refusals_, refusals) != refusals && usage.bytes >= usage.limit / 2) {
      refusal_ = Refusal{now, usage};
    }
    const size_t percent = usage.limit / 100;
    if (refusal_) {
      const auto [least, most] = std::minmax(usage.bytes, refusal_->usage.bytes);
      const bool changed = most - least > percent || usage.limit != refusal_->usage.limit;
      // A cache stays at its limit also when it has keys to evict again.
      if (changed || (evicts && now - refusal_->at >= kCacheRefusalLasts)) refusal_.reset();
    }
    full_ = refusal_ || (!evicts && usage.bytes >= usage.limit - percent);
  }

  bool full() const { return full_; }

 private:
  static constexpr Duration kCacheRefusalLasts = std::chrono::minutes(1);

  struct Refusal {
    Instant at;
    Usage usage;
  };

  std::optional<Refusal> refusal_;
  uint64_t refusals_ = 0;
  bool full_ = false;
};

}  // namespace ram::node
