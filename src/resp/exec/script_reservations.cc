#include "resp/exec/script_reservations.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "api/detail.h"
#include "base/waiter.h"
#include "resp/exec/await.h"
#include "resp/exec/script_runner.h"
#include "resp/exec/staged_upload.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {

// After this many groups in a row without a sign of contention, the next one runs optimistically.
constexpr uint32_t kGroupsInAdvance = 8;
// After this many groups, one runs optimistically even if there is contention.
constexpr uint32_t kGroupsBetweenProbes = 64;

bool has_conflicted(std::span<const ScriptJob> jobs) {
  return std::ranges::any_of(jobs, &ScriptJob::had_conflict);
}

bool names_key_changed_after(const ScriptJob& job, const Moment& moment, uint64_t revision) {
  std::vector<std::string_view> storage;
  return std::ranges::any_of(job.transaction->commands, [&](const Deferred& one) {
    const Command& command = one.command();
    const Words keys = runs_script(command) ? keys_of_script(command, one.words())
                                            : keys_of(command, one.words(), storage);
    return std::ranges::any_of(keys, [&](std::string_view key) {
      return moment.last_change(one.table(), key) > revision;
    });
  });
}

// The timeout of a request also limits a long reservation. It must cover a whole run and its
// commit, but little more, so that the node notices a script that has reached its time limit.
Duration slow_request_timeout(const ScriptJob& job, Duration run_time, Duration patience) {
  const Duration limit = job.context.script_timeout;
  const bool may_reach_limit = has_scripts(*job.transaction) && run_time > limit / 10;
  return std::max(limit + limit / 4, may_reach_limit ? Duration::zero() : patience);
}

}  // namespace

bool ScriptReservations::is_needed(std::span<const ScriptJob> jobs, const ScriptTries& tries,
                                   Duration patience) const {
  if (jobs.empty() || held_) return false;
  if (tries.pool == ScriptPool::kContended) return asks_in_advance() || has_conflicted(jobs);
  return tries.pool == ScriptPool::kSlow &&
         policy_.after_pause({.left = patience}) == RetryPolicy::Step::kReserve;
}

bool ScriptReservations::reserve(std::span<const ScriptJob> jobs, ScriptTries& tries,
                                 Duration patience, OnStall on_stall) {
  if (!is_needed(jobs, tries, patience)) return false;
  const bool is_contended = tries.pool == ScriptPool::kContended;
  // A job of the contended pool has already conflicted in another pool, or earlier jobs have.
  const uint32_t conflicts = policy_.conflicts() + (is_contended ? kConflictsBeforeReservation : 0);
  const Duration timeout =
      is_contended ? patience : slow_request_timeout(jobs[0], policy_.run_time(), patience);
  const bool starts_asking =
      is_contended && has_conflicted(jobs) && (!was_uncontended_ || policy_.conflicts() == 0);
  was_uncontended_ = false;
  Waiter<Result<Reservation>> answer;
  Reservation::request(node_,
                       {.run_time = policy_.run_time(), .conflicts = conflicts, .timeout = timeout},
                       answer.callback());
  Result<Reservation> reserved = answer.wait(kStall, on_stall);
  tries.why_not_reserved.clear();
  if (asks_in_advance()) {
    --groups_in_advance_;
    --groups_until_probe_;
  }
  if (reserved.ok()) {
    held_.emplace(std::move(*reserved));
    if (starts_asking) {
      groups_in_advance_ = kGroupsInAdvance;
      groups_until_probe_ = kGroupsBetweenProbes;
    }
  } else if (reserved.status().code() != Code::kUnavailable) {
    tries.why_not_reserved = reserved.status().message();
  }
  if (held_ || reserved.status().code() == Code::kOverloaded) return true;
  tries.timeout_restarts_left =
      std::min(tries.timeout_restarts_left, 1U);  // the conflict may have been chance
  return false;
}

void ScriptReservations::before_commit(Attempt& attempt, const ScriptTries& tries) const {
  // No other client writes during a reservation, so one table guard can replace the key guards, of
  // which a slow job may have a million. If the job has already failed in a reservation, key guards
  // are more likely to succeed.
  if (held_ && tries.pool == ScriptPool::kSlow && !StagedUpload::is_needed(attempt) &&
      policy_.conflicts() <= kConflictsBeforeReservation) {
    Detail::guard_unchanged_tables(attempt, attempt.revision());
  }
}

void ScriptReservations::on_run(std::span<const ScriptJob> jobs, const Attempt& attempt) {
  if (!held_ || !asks_in_advance()) return;
  const auto is_contended = [&](const ScriptJob& job) {
    return names_key_changed_after(job, attempt, last_revision_);
  };
  if (std::ranges::any_of(jobs, is_contended)) {
    groups_in_advance_ = std::min(kGroupsInAdvance, groups_until_probe_);
  }
}

Status ScriptReservations::commit_preparation(Batch batch, Duration timeout, OnStall on_stall) {
  Status done;
  run([&] { done = committed(node_, std::move(batch), timeout, on_stall).status(); });
  if (!done.ok()) release();
  return done;
}

Result<BatchResult> ScriptReservations::commit(Batch batch, Duration timeout, OnStall on_stall) {
  const auto commit_reserved = [&] {
    Waiter<Result<BatchResult>> answer;
    std::exchange(held_, std::nullopt)
        ->commit(std::move(batch), {.timeout = timeout}, answer.callback());
    return answer.wait(kStall, on_stall);
  };
  const bool is_reserved = is_held();
  Result<BatchResult> done =
      held_ ? commit_reserved() : committed(node_, std::move(batch), timeout, on_stall);
  on_commit(done, is_reserved);
  return done;
}

void ScriptReservations::on_commit(const Result<BatchResult>& done, bool was_reserved) {
  if (done.ok() && done->outcome == ram::Outcome::kApplied) was_uncontended_ = !was_reserved;
  if (done.ok()) last_revision_ = std::max(last_revision_, done->revision);
}

}  // namespace ram::resp
