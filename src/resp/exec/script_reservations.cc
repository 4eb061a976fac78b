#include "resp/exec/script_reservations.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "resp/exec/await.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {

// After this many groups in a row without a sign of contention, the next one runs optimistically.
constexpr uint32_t kGroupsInAdvance = 8;
// A cluster that grants no reservations is not asked again for this long.
constexpr Duration kUnavailableFor = std::chrono::milliseconds(100);

bool has_conflicted(std::span<const ScriptJob> jobs) {
  return std::ranges::any_of(jobs, &ScriptJob::is_outrun);
}

bool names_key_changed_after(const ScriptJob& job, const Moment& moment, uint64_t revision) {
  std::vector<std::string_view> storage;
  return std::ranges::any_of(job.said->commands, [&](const Deferred& one) {
    const Command& command = one.command();
    const Words keys = runs_script(command) ? keys_of_script(command, one.words())
                                            : keys_of(command, one.words(), storage);
    return std::ranges::any_of(keys, [&](std::string_view key) {
      return moment.last_change(one.table(), key) > revision;
    });
  });
}

}  // namespace

bool ScriptReservations::is_needed(std::span<const ScriptJob> jobs, const ScriptTries& tries,
                                   Duration patience) const {
  if (jobs.empty() || held_) return false;
  if (unavailable_until_ && clock_.now() < *unavailable_until_) return false;
  if (tries.pool == ScriptPool::kContended) return asks_in_advance() || has_conflicted(jobs);
  return tries.pool == ScriptPool::kSlow &&
         needs_reservation(tries.pauses.outrun(), run_time_, patience);
}

void ScriptReservations::reserve(std::span<const ScriptJob> jobs, ScriptTries& tries,
                                 Duration patience) {
  if (!is_needed(jobs, tries, patience)) return;
  const bool is_contended = tries.pool == ScriptPool::kContended;
  // Jobs of the contended pool come with conflicts from another pool, or of earlier jobs.
  const uint32_t conflicts =
      tries.pauses.outrun() + (is_contended ? kConflictsBeforeReservation : 0);
  auto reserved = answer_of<Result<Reservation>>([&](auto callback) {
    Reservation::request(node_,
                         {.run_time = run_time_, .conflicts = conflicts, .timeout = patience},
                         std::move(callback));
  });
  const bool is_unavailable = reserved.status().code() == Code::kUnavailable;
  unavailable_until_.reset();
  tries.why_not_reserved.clear();
  if (asks_in_advance()) --groups_in_advance_;
  if (reserved.ok()) {
    held_.emplace(*std::move(reserved));
    if (is_contended && has_conflicted(jobs)) groups_in_advance_ = kGroupsInAdvance;
  } else if (is_unavailable) {
    unavailable_until_ = clock_.now() + kUnavailableFor;
  } else {
    tries.why_not_reserved = reserved.status().message();
  }
}

void ScriptReservations::on_run(std::span<const ScriptJob> jobs, const Attempt& attempt,
                                Duration run_time) {
  run_time_ = run_time;
  if (!held_ || !asks_in_advance()) return;
  const auto is_contended = [&](const ScriptJob& job) {
    return names_key_changed_after(job, attempt, last_revision_);
  };
  if (std::ranges::any_of(jobs, is_contended)) groups_in_advance_ = kGroupsInAdvance;
}

Status ScriptReservations::commit_preparation(Batch batch, Duration timeout) {
  Status done;
  run([&] { done = committed(node_, std::move(batch), timeout).status(); });
  if (!done.ok()) release();
  return done;
}

Result<BatchResult> ScriptReservations::commit(Batch batch, Duration timeout) {
  const auto commit_reserved = [&](auto callback) {
    std::exchange(held_, std::nullopt)
        ->commit(std::move(batch), {.timeout = timeout}, std::move(callback));
  };
  Result<BatchResult> done = held_ ? answer_of<Result<BatchResult>>(commit_reserved)
                                   : committed(node_, std::move(batch), timeout);
  if (done.ok()) last_revision_ = std::max(last_revision_, done->revision);
  return done;
}

}  // namespace ram::resp
