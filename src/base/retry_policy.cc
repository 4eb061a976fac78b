#include "base/retry_policy.h"

#include <algorithm>
#include <chrono>

#include "base/random.h"
#include "base/reason.h"

namespace ram {

RetryPolicy::Step RetryPolicy::on_run(const Run& run, TimeBudget time) {
  last_run_ = run;
  if (run.needs_preparation) return Step::kPrepare;
  if (run.changes) return call_.conflicts == 0 || has_time(time) ? Step::kCommit : Step::kGiveUp;
  return call_.is_fresh ? Step::kDone : Step::kReadBarrier;
}

RetryPolicy::Step RetryPolicy::on_prepared(const Status& status, TimeBudget time) {
  if (status.ok()) {
    call_.has_committed = call_.is_fresh = true;
    return time.left > Duration::zero() ? Step::kRun : Step::kGiveUp;
  }
  // Disks can stay full for days, and the attempt would see expired keys all that time.
  if (last_run_.changes || reason_of(status) == Reason::kDisksFull) return Step::kGiveUp;
  // A node that takes no writes, as while it leaves, still answers reads.
  call_.cannot_write = true;
  return Step::kRun;
}

Status RetryPolicy::preparation_error(const Status& status) {
  // The transaction itself was never sent, so it is not in doubt.
  if (!status.ok() && !status.perhaps_applied()) return status;
  return Status::unavailable(
      "no leader confirmed the time before the deadline; not applied; `ram status` shows the "
      "leader");
}

RetryPolicy::Step RetryPolicy::on_applied(Duration round_trip) {
  note_commit(round_trip);
  return Step::kDone;
}

RetryPolicy::Step RetryPolicy::on_conflict(Duration round_trip, TimeBudget time) {
  note_commit(round_trip);
  ++call_.conflicts;
  if (!has_time(time)) return Step::kGiveUp;
  call_.pause = draw_pause(time.left);
  return Step::kPause;
}

RetryPolicy::Step RetryPolicy::on_false_conflict(Duration round_trip) {
  note_commit(round_trip);
  return Step::kRun;
}

RetryPolicy::Step RetryPolicy::on_recheck(bool is_unchanged) {
  if (is_unchanged) return Step::kDone;
  ++call_.conflicts;
  return Step::kReadBarrier;
}

RetryPolicy::Step RetryPolicy::on_barrier(TimeBudget time) {
  call_.is_fresh = true;
  return time.left > Duration::zero() ? Step::kRun : Step::kGiveUp;
}

RetryPolicy::Step RetryPolicy::after_pause(TimeBudget time) const {
  const bool reserves = options_.needs_reservation != nullptr &&
                        options_.needs_reservation(call_.conflicts, run_time(), time.left);
  return reserves ? Step::kReserve : Step::kRun;
}

RetryPolicy::Step RetryPolicy::on_reserved(TimeBudget time) const {
  return has_time(time) ? Step::kRun : Step::kGiveUp;
}

Duration RetryPolicy::spare_time(TimeBudget time) const {
  constexpr int kRoundTrips = 4;
  // Even after quick commits, a thread may have to wait for a processor.
  constexpr Duration kSchedulingDelay = std::chrono::milliseconds(100);
  const Duration least = std::min(time.total / 10, kSchedulingDelay);
  return time.left - std::min(std::max(kRoundTrips * slowest_round_trip_, least), time.total / 2);
}

void RetryPolicy::note_commit(Duration round_trip) {
  call_.has_committed = call_.is_fresh = true;
  // One slow commit among quick ones does not count: it has probably waited for a failover.
  slowest_round_trip_ = std::max(std::min(round_trip, last_round_trip_),
                                 slowest_round_trip_ - slowest_round_trip_ / 4);
  last_round_trip_ = round_trip;
}

// Exponential back-off with jitter. The first conflict may be chance, and has no pause.
Duration RetryPolicy::draw_pause(Duration at_most) {
  constexpr Duration kFirstPause = std::chrono::microseconds(200);
  constexpr uint32_t kDoublings = 7;
  if (call_.conflicts < 2) return {};
  const Duration most =
      std::min(kFirstPause * (1U << std::min(call_.conflicts - 2, kDoublings)), at_most);
  if (most <= Duration::zero()) return {};
  Random random(options_.seed);
  options_.seed = random.next();
  return Duration(static_cast<int64_t>(random.below(static_cast<uint64_t>(most.count()))));
}

}  // namespace ram
