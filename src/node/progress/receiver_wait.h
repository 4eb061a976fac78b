// Whether writers wait for a member that has dropped its data, and restores no voter
// (docs/internals/progress.md, "A member without data").
//
// Such a member answers LOADING until a transfer completes, and a small log is overrun even by
// writes that its link could easily carry. Waiting helps only then: a member whose link is about as
// slow as the writes would fall behind again.
//
// A value.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/clock.h"
#include "base/timeouts.h"
#include "node/peer/progress_messages.h"

namespace ram::node {

class ReceiverWait {
 public:
  // After a member has slowed the writers, they do not wait for it again for this long.
  static constexpr Duration kRest = std::chrono::minutes(10);

  struct Sample {
    Instant now;
    uint64_t log_bytes = 0;  // of all entries so far
    bool is_outpaced = false;
    bool are_writes_slowed = false;  // by any receiver
    bool is_slowest = false;         // by this one
    bool has_caught_up = false;
  };

  void on_data_dropped(Instant now) { dropped_at_ = now; }
  // Two consecutive answers of the member.
  void on_answer(const ProgressAnswer& before, const ProgressAnswer& answer);
  void observe(const Sample& sample, const Timeouts& timeouts);

  bool do_writers_wait() const { return do_writers_wait_; }

 private:
  // What is measured since `start`.
  struct Window {
    Instant start{};
    uint64_t log_bytes = 0;  // at the start
    uint64_t arrived_bytes = 0;
    Duration arrival_time{};  // in which the member was installing a snapshot
  };

  // Whether the snapshot has arrived at least twice as fast as the unhindered log grows.
  bool is_fast_enough() const;
  void end_wait(Instant now);

  Instant dropped_at_ = Instant::min();  // when it last said so; min(): it has caught up since
  Window window_;
  double growth_ = 0;  // of the unhindered log, in bytes per second
  bool do_writers_wait_ = false;
  bool has_slowed_writers_ = false;  // in this wait
  Instant rests_until_ = Instant::min();
};

}  // namespace ram::node
