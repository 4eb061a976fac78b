#include "resp/exec/script_group.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/limits.h"
#include "resp/registry/key_words.h"
#include "resp/registry/request_slots.h"

namespace ram::resp {
namespace {

// Limits on the run time and the command bytes of a group. The jobs beyond them wait for the next
// group.
constexpr Duration kTogether = std::chrono::milliseconds(4);
constexpr size_t kGroupCommandBytesMax = size_t{1} << 20;

// Whether the job's watched keys are unchanged. If so, the attempt commits only if they stay
// unchanged.
bool guard_watched_keys(const ScriptJob& job, Attempt& attempt) {
  if (job.transaction->watches.empty()) return true;
  // The job will be refused when it runs, without touching the attempt.
  if (job.context.is_shard && !serves_slots(attempt, job.transaction->slots())) return true;
  Batch conditions;
  job.transaction->guard(conditions);
  const Result<BatchResult> held = attempt.apply(std::move(conditions));
  return held.ok() && held->outcome == ram::Outcome::kApplied;
}

// Loads the keys that the first few of `jobs` declare into the processor's cache, so that their
// cache misses overlap. Returns how many jobs that covers: at least one.
size_t prefetch_declared_keys(std::span<const ScriptJob> jobs, const Moment& moment) {
  constexpr size_t kEnoughKeys = 16;
  std::array<std::string_view, 64> keys;
  size_t count = 0;
  std::string_view table;
  size_t covered = 0;
  for (; covered < jobs.size() && count < kEnoughKeys; ++covered) {
    for (const Deferred& one : jobs[covered].transaction->commands) {
      if (count == keys.size()) break;
      if (count == 0) table = one.table();
      if (!runs_script(one.command()) || one.table() != table) continue;
      for (const std::string_view key : keys_of_script(one.command(), one.words())) {
        if (count < keys.size() && key.size() <= kKeyBytesMax) keys[count++] = key;
      }
    }
  }
  if (count > 1) moment.prefetch(table, std::span(keys).first(count));
  return covered;
}

}  // namespace

void ScriptGroup::run(Jobs& jobs, Attempt& attempt, ScriptTries& tries, Jobs& later) {
  if (!has_data(attempt)) {
    for (ScriptJob& job : std::exchange(jobs, {})) {
      job.refuse(error_line(no_data_status()));
      job.answer();
    }
    return;
  }
  for (bool is_first = true; !run_once(jobs, attempt, tries, later, is_first); is_first = false) {
    attempt.undo();
    if (tries.awaits_pops) return;
  }
}

// Returns false if the remaining jobs must run again, because a removed job has touched the
// attempt. The first run continues after such a removal, so that it finds all such jobs at once. A
// later run stops there, and defers the jobs behind it to the next group.
bool ScriptGroup::run_once(Jobs& jobs, Attempt& attempt, ScriptTries& tries, Jobs& later,
                           bool is_first) {
  const Instant began = clock_.now();
  commands_.begin(attempt, tries);
  is_clean_ = true;
  yields_ = false;
  Jobs next_time;
  auto job = jobs.begin();
  auto staying_end = jobs.begin();
  auto prefetched_end = jobs.begin();
  for (; job != jobs.end(); ++job) {
    const bool has_others = job != jobs.begin();
    if (has_others &&
        (commands_.ended() - began > kTogether || commands_.bytes() > kGroupCommandBytesMax)) {
      break;
    }
    if (!is_clean_ && (!is_first || yields_)) break;
    if (job == prefetched_end) {
      std::advance(prefetched_end, prefetch_declared_keys({job, jobs.end()}, attempt));
    }
    if (!stays(*job, attempt, is_first, has_others, next_time)) continue;
    if (yields_) {
      is_clean_ = false;
      if (commands_.portions() > 1) {
        split_row(*job, commands_.portions() - 1, clock_, pass_on_);
      } else if (has_others) {
        is_clean_ = AttemptPortions::withdraw_last(attempt);  // so the others need not run again
        break;
      } else {
        tries.awaits_pops = true;
        return false;
      }
    }
    if (staying_end != job) *staying_end = std::move(*job);
    ++staying_end;
  }
  std::move(job, jobs.end(), std::back_inserter(next_time));
  later.insert(later.begin(), std::make_move_iterator(next_time.begin()),
               std::make_move_iterator(next_time.end()));
  jobs.erase(staying_end, jobs.end());
  return is_clean_;
}

bool ScriptGroup::stays(ScriptJob& job, Attempt& attempt, bool is_first, bool has_others,
                        Jobs& later) {
  if (!guard_watched_keys(job, attempt)) {
    // A watched key has changed. If the attempt has edits, an earlier job may have changed it, and
    // that job may not commit. The next group then decides.
    if (attempt.changes()) {
      later.push_back(std::move(job));
    } else {
      job.refuse({});
      job.answer();
    }
    return false;
  }
  using End = ScriptCommands::End;
  End end = commands_.run(job);
  if (end == End::kLate && is_first) {
    // The thread may have been preempted, so the job gets a second run. That run sees the job's own
    // edits, so being fast proves little. The whole group therefore runs again, and a job that is
    // late then counts as slow.
    is_clean_ = false;
    end = commands_.run(job);
  }
  if (end == End::kYields) {
    yields_ = is_clean_;  // otherwise the next run decides
    return true;
  }
  const bool is_row = has_several(job);
  if (end == End::kDone) {
    if (!is_clean_ || (!has_others && !is_row)) return true;
    // If the attempt is full, the job's commands may have failed only because of the other commands
    // in it.
    if (!Detail::is_spent(attempt)) return true;
  }
  // A refusal is final only if no removed job has touched the attempt. Otherwise that job's edits
  // may be why this one hit a limit.
  const bool is_told = is_clean_ && end == End::kRefused;
  is_clean_ &= !commands_.has_begun();
  if (end == End::kWrites) {
    pass_on_(std::move(job), PoolReason::kWrites);
  } else if (is_row) {
    pass_on_(std::move(job), PoolReason::kMustSplit);
  } else if (end == End::kDone ||
             (end == End::kRefused && has_others && commands_.exceeds_size_limit())) {
    // It may fit when it is the first of a group.
    later.push_back(std::move(job));
  } else if (is_told) {
    job.answer();
  } else {
    if (end == End::kLate) commands_.remember_slow(job);
    pass_on_(std::move(job), PoolReason::kIsSlow);
  }
  return false;
}

}  // namespace ram::resp
