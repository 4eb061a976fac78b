// Decides what follows each step of an optimistic transaction. The caller carries out the step, and
// reports what happened and how much time is left. There is no node, thread or clock here.
//
// An attempt needs no read barrier to begin. If its snapshot was stale, its commit conflicts, and
// by then the node has the missing writes. An attempt that changes nothing has no commit, so it
// counts only if its snapshot is known to be fresh.
//
// Not thread-safe.
#pragma once

#include <cstdint>

#include "base/clock.h"
#include "ram/status.h"

namespace ram {

// The time budget of one call. The default is no limit.
struct TimeBudget {
  Duration left = Duration::max();
  Duration total = Duration::max();
};

class RetryPolicy {
 public:
  enum class Step : uint8_t {
    kRun,          // a new attempt; then on_run()
    kPrepare,      // commit the batch of prepare(); then on_prepared()
    kCommit,       // then on_applied() or on_conflict(); any other result ends the call
    kReadBarrier,  // then on_barrier(), or on_recheck() if it covered only the attempt's keys
    kPause,        // for pause(); then after_pause()
    kReserve,      // request a reservation; then on_reserved(), even if it was refused
    kDone,
    kGiveUp,  // nothing was applied
  };
  struct Options {
    uint64_t seed = 0;  // of the pauses
    // As in ram/reservation.h. Null: the caller takes no reservations.
    bool (*needs_reservation)(uint32_t conflicts, Duration run_time, Duration left) = nullptr;
  };
  struct Run {
    bool changes = false;
    bool needs_preparation = false;
    Duration took{};
  };

  RetryPolicy() = default;
  explicit RetryPolicy(const Options& options) : options_(options) {}

  // Begins another call. The measured times are kept.
  void restart() { call_ = {}; }
  // Whether a snapshot taken now has every write that was acknowledged before the call.
  bool is_fresh() const { return call_.is_fresh; }
  void set_fresh(bool fresh) { call_.is_fresh = fresh; }

  // Calls Attempt::prepare(), unless the attempt only reads and the node takes no writes.
  template <class AnyAttempt, class Time>
  auto prepare(AnyAttempt& attempt, Time& time) const -> decltype(attempt.prepare(time)) {
    if (call_.cannot_write && !attempt.changes()) return {};
    time.is_current = call_.has_committed;
    return attempt.prepare(time);
  }

  Step on_run(const Run& run, TimeBudget time = {});
  // After kGiveUp, the call's error is preparation_error().
  Step on_prepared(const Status& status, TimeBudget time = {});
  Step on_applied(Duration round_trip);
  Step on_conflict(Duration round_trip, TimeBudget time = {});
  // A guard has failed that covers more than the attempt has read. That is no conflict.
  Step on_false_conflict(Duration round_trip);
  // `is_unchanged` says whether the data that the attempt read is unchanged. If it has changed, the
  // next barrier must cover all keys.
  Step on_recheck(bool is_unchanged);
  Step on_barrier(TimeBudget time = {});
  Step after_pause(TimeBudget time = {}) const;
  Step on_reserved(TimeBudget time = {}) const;

  static Status preparation_error(const Status& status);
  Duration pause() const { return call_.pause; }
  uint32_t conflicts() const { return call_.conflicts; }
  Duration run_time() const { return last_run_.took; }
  // What is left after setting time aside for one commit. A commit that is sent later may still be
  // in flight at the deadline, and then its outcome is unknown.
  Duration spare_time(TimeBudget time) const;
  bool has_time(TimeBudget time) const { return spare_time(time) > Duration::zero(); }

 private:
  struct Call {
    bool is_fresh = false;
    bool has_committed = false;  // any batch, with any outcome, so the node knows the cluster time
    bool cannot_write = false;
    uint32_t conflicts = 0;
    Duration pause{};
  };

  void note_commit(Duration round_trip);
  Duration draw_pause(Duration at_most);

  Options options_;
  Call call_;
  Run last_run_;
  Duration slowest_round_trip_{};  // the slowest of the last few round trips
  Duration last_round_trip_ = Duration::max();
};

}  // namespace ram
