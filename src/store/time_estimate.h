// Cluster time as readers see it: the last value that the node learnt from the leader, counted on
// by the local clock.
//
// The estimate is behind the leader by the network delay. It never runs further than a short window
// past the last known value, because the next leader may not have measured all that time. It is
// used for replies, and to decide when to ask for a key's removal. It never decides that a key is
// absent.
//
// One writer, the loop thread. Any thread may read.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <limits>

#include "base/clock.h"
#include "base/cluster_time.h"

namespace ram::store {

class TimeEstimate {
 public:
  // Until this is called, now() is known(). `clock` is thread-safe and outlives every call of
  // now().
  void run_by(const Clock& clock, Duration window) {
    window_ms_.store(std::chrono::ceil<Ms>(window).count(), std::memory_order_relaxed);
    clock_.store(&clock, std::memory_order_release);
  }

  void set(ElapsedMs time) {
    const auto next = static_cast<int64_t>(time);
    if (next == known_.load(std::memory_order_relaxed)) return;
    if (const Clock* const clock = clock_.load(std::memory_order_relaxed)) {
      anchor(next, clock->now());
    }
    known_.store(next, std::memory_order_release);
  }

  ElapsedMs known() const { return ElapsedMs(known_.load(std::memory_order_acquire)); }
  ElapsedMs now() const {
    const Clock* const clock = clock_.load(std::memory_order_acquire);
    return clock == nullptr ? known() : ElapsedMs(estimate_at(clock->now()));
  }
  // Whether now() can get to `time` before the next set().
  bool can_reach(ElapsedMs time) const {
    return static_cast<int64_t>(time) - window_ms_.load(std::memory_order_relaxed) <=
           static_cast<int64_t>(known());
  }

 private:
  using Ms = std::chrono::milliseconds;
  // About 70 years. Later times would overflow in nanoseconds, and are not counted on.
  static constexpr int64_t kCountedMsMax = int64_t{1} << 41;
  static constexpr int64_t kNoOffset = std::numeric_limits<int64_t>::min() / 2;

  int64_t estimate_at(Instant local) const {
    const auto base = static_cast<int64_t>(known());
    const Duration offset(offset_.load(std::memory_order_relaxed));
    const int64_t counted =
        std::max<int64_t>(std::chrono::floor<Ms>(local.time_since_epoch() + offset).count(),
                          floor_.load(std::memory_order_relaxed));
    if (counted <= base) return base;
    return base + std::min(counted - base, window_ms_.load(std::memory_order_relaxed));
  }

  // Values arrive with varying delays. The least delayed one of the last window is the best.
  void anchor(int64_t time, Instant local) {
    const Ms window(window_ms_.load(std::memory_order_relaxed));
    const bool continues = time > static_cast<int64_t>(known()) && anchored_ >= local - 2 * window;
    // A TTL that is read twice must not grow because the second value was delayed more.
    floor_.store(continues ? estimate_at(local) : time, std::memory_order_relaxed);
    const Duration offset =
        Ms(std::clamp<int64_t>(time, 0, kCountedMsMax)) - local.time_since_epoch();
    const bool is_better = offset.count() >= offset_.load(std::memory_order_relaxed);
    if (continues && !is_better && anchored_ >= local - window) return;
    offset_.store(offset.count(), std::memory_order_relaxed);
    anchored_ = local;
  }

  std::atomic<int64_t> known_{0};
  std::atomic<int64_t> floor_{0};
  std::atomic<int64_t> offset_{kNoOffset};  // cluster time minus local time, in nanoseconds
  std::atomic<int64_t> window_ms_{0};
  std::atomic<const Clock*> clock_{nullptr};
  Instant anchored_ = Instant::min();  // when offset_ was set
};

}  // namespace ram::store
