// Decides when a worker's jobs run in a reservation (ram/reservation.h), and holds it.
//
// - A slow job gets one after two conflicts, or sooner if its deadline is near.
// - The contended pool gets one after any conflict. After conflicts of two groups in a row, it asks
//   in advance while others write the keys that its jobs name. Such writes need not conflict, so
//   now and then a group tries without one.
// - The writing pool never asks, so unrelated scripts do not queue for reservations.
//
// A cluster below level 2 grants none. Workers then take turns instead (script_turns.h).
//
// Use it only on the thread of one worker. It blocks while it waits for the node.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "base/clock.h"
#include "base/retry_policy.h"
#include "ram/attempt.h"
#include "ram/node.h"
#include "ram/reservation.h"
#include "resp/exec/await.h"
#include "resp/exec/script_commands.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_turns.h"

namespace ram::resp {

class ScriptReservations {
 public:
  // The references outlive this. `name` must be unique in the cluster.
  ScriptReservations(Node& node, const Clock& clock, const RetryPolicy& policy, uint64_t name)
      : node_(node), clock_(clock), policy_(policy), turns_(node, clock, name) {}

  // Waits for a reservation if `jobs` need one. If it is refused, `tries` gets the reason. Returns
  // whether it has waited for the reservations of others, or has got one. `on_stall` may invalidate
  // `jobs`.
  bool reserve(std::span<const ScriptJob> jobs, ScriptTries& tries, Duration patience,
               OnStall on_stall);
  void release() { held_.reset(); }
  // Call these around each attempt. The third may add a write to it.
  void before_run(const ScriptTries& tries);
  void on_run(std::span<const ScriptJob> jobs, const Attempt& attempt);
  void before_commit(Attempt& attempt, ScriptTries& tries) const;
  void on_conflict();

  // As Reservation::run(), if there is one.
  void run(const std::function<void()>& function) const {
    held_ ? held_->run(function) : function();
  }
  // Both commit within the reservation, if there is one. The second ends it.
  Status commit_preparation(Batch batch, Duration timeout, OnStall on_stall);
  Result<BatchResult> commit(Batch batch, Duration timeout, OnStall on_stall);
  // Call it after a commit of the jobs that was not sent through commit().
  void on_commit(const Result<BatchResult>& done, bool was_reserved);

  bool is_held() const { return held_.has_value(); }
  bool asks_in_advance() const { return groups_in_advance_ > 0; }

 private:
  bool is_needed(std::span<const ScriptJob> jobs, const ScriptTries& tries,
                 Duration patience) const;

  Node& node_;
  const Clock& clock_;
  const RetryPolicy& policy_;
  ScriptTurns turns_;
  std::optional<Reservation> held_;
  uint64_t last_revision_ = 0;  // of this worker's commits
  uint32_t groups_in_advance_ = 0;
  uint32_t groups_until_probe_ = 0;  // never less than groups_in_advance_
  bool was_uncontended_ = false;     // the last group has committed without a reservation
  std::optional<Instant> unavailable_until_;
};

}  // namespace ram::resp
