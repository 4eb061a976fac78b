// Decides whether a worker delays its next group for the clients that it has just answered.
//
// Clients that wait for each reply fall into two groups, which take turns: one commits while the
// other sends its next requests. A short delay merges them, which halves the number of commits.
//
// The delay is useless if requests do not follow replies, and harmful if the two groups had cores
// to run in parallel. So each period starts with a trial of both ways, and then uses the better
// one.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "base/clock.h"

namespace ram::resp {

class CommitDelay {
 public:
  static constexpr Duration kDelayMax = std::chrono::milliseconds(2);
  static constexpr int kDelayPerBusy = 3;
  // These lengths are numbers of groups.
  static constexpr size_t kTrial = 16;
  static constexpr size_t kPeriod = 256;
  static constexpr size_t kPeriodMax = 16'384;

  // From the start of a group that has committed to the start of the next group.
  struct Cycle {
    size_t answered = 0;
    size_t arrived = 0;  // new jobs, between the commit and the end of the delay
    Duration busy{};     // until the commit
    Duration idle{};     // after it
  };

  // The longest delay after a group that took `busy`. Zero: none.
  Duration limit(Duration busy) const {
    return is_on_ ? std::min(kDelayPerBusy * busy, kDelayMax) : Duration();
  }

  void on_cycle(const Cycle& cycle) {
    if (groups_ < 2 * kTrial) (is_on_ ? delayed_ : prompt_).add(cycle);
    ++groups_;
    if (groups_ == kTrial) is_on_ = true;
    if (groups_ == 2 * kTrial) {
      is_on_ = do_clients_return() && keeps_throughput();
      // Trials add latency, so they become rare where they cannot help.
      period_ = do_clients_return() ? kPeriod : std::min(2 * period_, kPeriodMax);
    }
    if (groups_ < period_) return;
    groups_ = 0;
    is_on_ = false;
    delayed_.halve();
    prompt_.halve();
  }

 private:
  // Totals over the trials. One trial is too noisy, so earlier ones count too, with less weight.
  struct Sums {
    double answered = 0;
    double returned = 0;
    double nanoseconds = 0;

    void add(const Cycle& cycle) {
      answered += static_cast<double>(cycle.answered);
      returned += static_cast<double>(std::min(cycle.arrived, cycle.answered));
      // A longer pause comes from the clients.
      nanoseconds +=
          static_cast<double>((cycle.busy + std::min(cycle.idle, 2 * kDelayMax)).count());
    }
    void halve() { *this = {answered / 2, returned / 2, nanoseconds / 2}; }
  };

  bool do_clients_return() const {
    // A delay is at most 3/4 of a cycle, so it sees 3/4 of the jobs that arrive at a fixed rate.
    constexpr double kReturnedMin = 0.82;
    return delayed_.returned >= kReturnedMin * delayed_.answered;
  }
  bool keeps_throughput() const {
    // If the throughput is about the same, fewer commits are better.
    constexpr double kThroughputMin = 0.9;
    return delayed_.answered * prompt_.nanoseconds >=
           kThroughputMin * prompt_.answered * delayed_.nanoseconds;
  }

  Sums delayed_;
  Sums prompt_;
  size_t period_ = kPeriod;
  size_t groups_ = 0;  // of this period
  bool is_on_ = false;
};

}  // namespace ram::resp
