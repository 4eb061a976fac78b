// Decides when a worker's jobs run in a reservation (ram/reservation.h), and holds it.
//
// - A slow job gets one after two conflicts, or sooner if its deadline is near.
// - The contended pool gets one after any conflict. After conflicts of two groups in a row, it asks
//   in advance while others write the keys that its jobs name. Such writes need not conflict, so
//   now and then a group tries without one.
// - The writing pool never asks, so unrelated scripts do not queue for reservations.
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

namespace ram::resp {

class ScriptReservations {
 public:
  // The references outlive this.
  ScriptReservations(Node& node, const RetryPolicy& policy) : node_(node), policy_(policy) {}

  // Waits for a reservation if `jobs` need one. If it is refused, `tries` gets the reason. Returns
  // whether it has waited for the reservations of others, or has got one. `on_stall` may invalidate
  // `jobs`.
  bool reserve(std::span<const ScriptJob> jobs, ScriptTries& tries, Duration patience,
               OnStall on_stall);
  void release() { held_.reset(); }
  // Call these after each attempt. The second may replace its guards.
  void on_run(std::span<const ScriptJob> jobs, const Attempt& attempt);
  void before_commit(Attempt& attempt, const ScriptTries& tries) const;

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
  const RetryPolicy& policy_;
  std::optional<Reservation> held_;
  uint64_t last_revision_ = 0;  // of this worker's commits
  uint32_t groups_in_advance_ = 0;
  uint32_t groups_until_probe_ = 0;  // never less than groups_in_advance_
  bool was_uncontended_ = false;     // the last group has committed without a reservation
};

}  // namespace ram::resp
