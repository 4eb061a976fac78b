#include "resp/exec/script_worker.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <iterator>
#include <string>
#include <thread>
#include <utility>

#include "api/detail.h"
#include "base/ascii.h"
#include "base/limits.h"
#include "base/random.h"
#include "base/reason.h"
#include "base/served_slots.h"
#include "base/waiter.h"
#include "resp/exec/await.h"
#include "resp/protocol/numbers.h"
#include "value/tables/function_tables.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {
namespace {

// The minimum time that a read-only job gets, because other jobs may have used up its timeout.
constexpr Duration kReadOnlyTimeoutMin = std::chrono::milliseconds(100);
// After this many conflicts of a group, each job is tried alone to find the ones that conflict.
constexpr uint32_t kGroupConflictsMax = 3;

// Whether nothing was applied, for a reason that another job of the same commit may have caused.
bool may_be_caused_by_other_job(const Status& why) {
  return why.code() == Code::kInvalid || why.code() == Code::kOutOfMemory ||
         reason_of(why) == Reason::kSlotNotServed;
}

void refuse_job(ScriptJob& job, std::string why) {
  job.refuse(std::move(why));
  job.answer();
}

// The keys that the job's script declares. Returns nullopt if the job is not a single script, or if
// numkeys is invalid or too large.
std::optional<Words> named_keys(const ScriptJob& job) {
  const Deferred& one = job.transaction->commands[0];
  if (job.transaction->commands.size() != 1 || !runs_script(one.command())) return std::nullopt;
  const Words words = one.words();
  const auto count = parse_i64(words[2]);
  const auto most = static_cast<int64_t>(std::min(words.size() - 3, kNamedKeysMax));
  if (!count || *count < 0 || *count > most) return std::nullopt;
  return words.subspan(3, static_cast<size_t>(*count));
}

// False for a function whose library may have been replaced without this node knowing it yet.
bool has_current_code(Node& node, const Deferred& call, const ReadOptions& options) {
  if (std::get<Scripted>(call.command().handler) != Scripted::kFunction) return true;
  const std::string name = to_lower(call.words()[1].substr(0, kKeyBytesMax));
  const std::string_view key = name;
  return node.may_read(value::kFunctionsTable, Words(&key, 1), options);
}

// If only some of the jobs allow OOM and the batch is refused, each is tried again alone.
Batch batch_of(const Attempt& attempt, const ScriptWorker::Jobs& jobs) {
  Batch batch = attempt.batch();
  if (std::ranges::all_of(jobs, &ScriptJob::allows_oom)) batch.allow_oom();
  return batch;
}

size_t count_commands(const ScriptWorker::Jobs& jobs) {
  size_t count = 0;
  for (const ScriptJob& job : jobs) count += job.transaction->commands.size();
  return count;
}

// The strictest read mode among the jobs.
Reads reads_of(const ScriptWorker::Jobs& jobs) {
  const auto is_stale = [](const ScriptJob& job) { return job.context.reads == Reads::kStale; };
  if (std::ranges::all_of(jobs, is_stale)) return Reads::kStale;
  Reads reads = Reads::kLocal;
  for (const ScriptJob& job : jobs) {
    if (!is_stale(job)) reads = std::max(reads, job.context.reads);
  }
  return reads;
}

bool have_passed_barrier(const ScriptWorker::Jobs& jobs) {
  return std::ranges::all_of(jobs, &ScriptJob::has_passed_barrier);
}

uint64_t seed_of(const ScriptWorker* worker, const Clock& clock) {
  const auto time = static_cast<uint64_t>(clock.now().time_since_epoch().count());
  return Random(reinterpret_cast<uintptr_t>(worker) ^ time).next();
}

// The client knows what its job has written, also to the keys that the job had read before.
void note_own_write(ScriptJob& job, const Node& node) {
  job.replies.revisions.push_back(job.revision);
  const Moment now = node.moment();
  for (Looked& looked : job.replies.looked) {
    const View found = now.peek(looked.table, looked.key);
    if (found.exists() && found.revision() == job.revision) looked.revision = job.revision;
  }
}

TimeBudget budget_of(const ScriptJob& job, Instant now) {
  return {job.deadline - now, job.deadline - job.asked};
}

}  // namespace

ScriptWorker::ScriptWorker(Node& node, const Clock& clock, Log& log, ScriptSources& sources,
                           PassOn pass_on, TakeReaders take_readers, OffCpuTime off_cpu_time)
    : node_(node),
      clock_(clock),
      sources_(sources),
      pass_on_(pass_on),
      take_readers_(std::move(take_readers)),
      off_cpu_time_(off_cpu_time),
      group_(clock, log, sources, std::move(pass_on)),
      policy_({.seed = seed_of(this, clock), .needs_reservation = needs_reservation}),
      reservations_(node, policy_) {}

ScriptWorker::Jobs ScriptWorker::work(Jobs jobs, Duration slice, ScriptPool pool,
                                      const TakeMore& take_more) {
  ScriptTries tries{.slice = slice, .pool = pool, .off_cpu_time = off_cpu_time_};
  last_commit_ = {};
  policy_.restart();
  for (ScriptJob& job : jobs) job.restart_timeout(last_progress_);
  const bool only_reads = pool == ScriptPool::kReading;
  Jobs later;
  if (only_reads) {
    for (ScriptJob& job : jobs)
      job.deadline = std::max(job.deadline, clock_.now() + kReadOnlyTimeoutMin);
  }
  drop_late(jobs, tries);
  reserve(jobs, tries, later);
  if (reservations_.is_held() && take_more) {
    std::ranges::move(take_more(jobs.size()), std::back_inserter(jobs));
    on_progress(jobs, tries);
  }
  drop_late(jobs, tries);
  // The lookup's read barrier may need a write, which must not wait for the reservation.
  reservations_.run([&] { look_up(jobs, tries); });
  policy_.set_fresh(have_passed_barrier(jobs) ||
                    node_.may_read_all({.reads = reads_of(jobs), .timeout = std::nullopt}));
  // A stale snapshot must not be why a job is refused for a limit. Other pools pass such a job on
  // to the slow one, unless its whole run fits in a slice.
  const auto has_final_limits = [pool](const ScriptJob& job) {
    return pool == ScriptPool::kSlow || job.context.script_timeout <= kScriptSlice;
  };
  if (!policy_.is_fresh() && std::ranges::any_of(jobs, has_final_limits)) {
    reservations_.run([&] { fence(jobs, tries); });
  }
  while (!jobs.empty()) {
    if (only_reads && !policy_.is_fresh()) {
      read_named(jobs, tries, later);
      if (jobs.empty() || !fence(jobs, tries)) break;
    }
    std::optional<Batch> batch;
    const Step step = run(jobs, batch, tries, later);
    if (std::exchange(tries.awaits_pops, false)) {
      // The node sends its pending pops ahead of this empty write. A failure can be ignored,
      // because the next step then fails too.
      const auto on_stall = [&] { pass_on_readers(jobs, later); };
      if (committed(node_, Batch(), patience_of(jobs), on_stall).ok()) on_progress(jobs, tries);
      tries.has_awaited_pops = true;
    } else if (step == Step::kPrepare && only_reads &&
               std::ranges::none_of(jobs, &ScriptJob::awaits_expiry)) {
      sort_out(jobs, tries, later);
    } else if (step == Step::kPrepare) {
      commit_preparation(jobs, *std::move(batch), tries, later);
    } else if (step == Step::kCommit) {
      const Instant now = clock_.now();
      const auto is_late = [&](const ScriptJob& job) { return has_no_time_to_commit(job, now); };
      if (!std::ranges::all_of(jobs, is_late) && take_effect(jobs, *std::move(batch), tries, later))
        break;
      upload_.reset();
      drop_late(jobs, tries);
      reserve(jobs, tries, later);
    } else {
      reservations_.release();
      if (jobs.empty() || step == Step::kDone || !fence(jobs, tries)) break;
    }
    drop_late(jobs, tries);
    if (pool == ScriptPool::kWriting && policy_.conflicts() >= kGroupConflictsMax) {
      sort_out(jobs, tries, later);
    }
  }
  reservations_.release();
  answer_all(jobs);
  return later;
}

// Makes one attempt, and sets `batch` if the next step commits one. The policy gets no time limit
// here: each job has its own deadline, which drop_late() enforces.
RetryPolicy::Step ScriptWorker::run(Jobs& jobs, std::optional<Batch>& batch, ScriptTries& tries,
                                    Jobs& later) {
  tries.has_cached = false;
  const Instant began = clock_.now();
  Attempt attempt = node_.attempt();
  if (tries.pool != ScriptPool::kReading) Detail::expect_edits(attempt, count_commands(jobs));
  // A reservation starts after the pops in flight, and pauses further ones.
  tries.has_awaited_pops |= reservations_.is_held();
  group_.run(jobs, attempt, tries, later);
  if (tries.awaits_pops) {
    if (tries.pool == ScriptPool::kSlow) on_progress(jobs, tries);
    return Step::kRun;
  }
  batch = prepare(attempt, jobs, tries);
  const bool needs_preparation = batch.has_value();
  const bool changes = attempt.changes();
  const bool commits = changes && !needs_preparation;
  if (commits) {
    reservations_.before_commit(attempt, tries);
    table_guards_.choose(attempt, may_guard_tables(jobs, tries.pool, clock_.now()));
    batch = batch_of(attempt, jobs);
  }
  reservations_.on_run(jobs, attempt);
  if (commits && StagedUpload::is_needed(attempt)) {
    upload_ = std::make_unique<StagedUpload>(node_, attempt,
                                             std::ranges::all_of(jobs, &ScriptJob::allows_oom));
  }
  if (tries.pool == ScriptPool::kSlow && !jobs.empty()) on_progress(jobs, tries);
  const Instant ended = clock_.now();
  if (tries.timeout_restarts_left > 0) {
    --tries.timeout_restarts_left;
    // Otherwise one slow command could leave the whole group no time to commit.
    for (ScriptJob& job : jobs) job.restart_timeout(std::min(job.asked + (ended - began), ended));
  }
  // A reservation has to last for the upload, too.
  const Duration took = ended - began + (upload_ ? upload_->expected_time() : Duration());
  return policy_.on_run({changes, needs_preparation, took});
}

void ScriptWorker::reserve(Jobs& jobs, ScriptTries& tries, Jobs& later) {
  const auto on_stall = [&] { pass_on_readers(jobs, later); };
  if (reservations_.reserve(jobs, tries, patience_of(jobs), on_stall)) on_progress(jobs, tries);
}

void ScriptWorker::pass_on_readers(Jobs& jobs, Jobs& later) {
  if (!take_readers_) return;
  const auto pass_on_all = [this](Jobs readers) {
    for (ScriptJob& job : readers) {
      job.restart_timeout(last_progress_);
      pass_on_(std::move(job), PoolReason::kOnlyReads);
    }
  };
  pass_on_all(take_possible_readers(jobs));
  pass_on_all(take_possible_readers(later));
  pass_on_all(take_readers_());
}

void ScriptWorker::on_progress(Jobs& jobs, const ScriptTries& tries) {
  if (tries.timeout_restarts_left == 0) return;
  last_progress_ = clock_.now();
  for (ScriptJob& job : jobs) job.restart_timeout(last_progress_);
}

// As Attempt::prepare(). A stale read does not wait for anything.
std::optional<Batch> ScriptWorker::prepare(Attempt& attempt, const Jobs& jobs,
                                           ScriptTries& tries) const {
  if (jobs.empty() || (!attempt.changes() && reads_of(jobs) == Reads::kStale)) return std::nullopt;
  return policy_.prepare(attempt, tries.time);
}

// Runs each job as its own transaction, commits all of them in one round trip, and leaves `jobs`
// empty. In the reading pool, this separates the jobs that have read an expired key.
// Requires: policy_.is_fresh().
void ScriptWorker::sort_out(Jobs& jobs, ScriptTries& tries, Jobs& later) {
  const bool only_reads = tries.pool == ScriptPool::kReading;
  const auto give_up = [&](ScriptJob& job) {
    job.awaits_expiry |= only_reads;
    pass_on_(std::move(job), only_reads ? PoolReason::kWrites : PoolReason::kConflicts);
  };
  if (jobs.size() == 1) {
    give_up(jobs[0]);
    jobs.clear();
    return;
  }
  const Duration patience = patience_of(jobs);
  std::vector<Node::Call> calls;
  std::deque<std::pair<Jobs, Waiter<Result<BatchResult>>>> sent;
  for (ScriptJob& job : std::exchange(jobs, {})) {
    Jobs alone;
    alone.push_back(std::move(job));
    Attempt attempt = node_.attempt();
    tries.has_awaited_pops = false;
    group_.run(alone, attempt, tries, later);
    if (alone.empty()) continue;
    if (std::exchange(tries.awaits_pops, false) || prepare(attempt, alone, tries) ||
        StagedUpload::is_needed(attempt)) {
      give_up(alone[0]);
      continue;
    }
    if (!attempt.changes()) {
      alone[0].answer();
      continue;
    }
    calls.push_back({batch_of(attempt, alone), sent.emplace_back().second.callback(),
                     /*restarts_timeout=*/true});
    sent.back().first = std::move(alone);
  }
  if (calls.empty()) return;
  node_.commit(std::move(calls), {.timeout = patience});
  for (auto& [alone, answer] : sent) {
    const Result<BatchResult> done = answer.wait(kStall, [&] { pass_on_readers(jobs, later); });
    if (done.ok()) on_progress(alone, tries);
    if (done.ok() && done->outcome == ram::Outcome::kApplied) {
      alone[0].answer();
    } else if (done.ok() || done.status().code() == Code::kInvalid) {
      // The batch may be invalid only because of a cached script. The next pool finds that out too.
      give_up(alone[0]);
    } else {
      handle_failed_commit(alone, done.status(), tries, later);
    }
  }
}

// Commits the batch that Attempt::prepare() asked for. The jobs that remain then run again.
void ScriptWorker::commit_preparation(Jobs& jobs, Batch batch, ScriptTries& tries, Jobs& later) {
  const Status done = reservations_.commit_preparation(std::move(batch), patience_of(jobs),
                                                       [&] { pass_on_readers(jobs, later); });
  if (done.ok()) on_progress(jobs, tries);
  if (policy_.on_prepared(done) != Step::kGiveUp) return;
  if (reason_of(done) != Reason::kDisksFull) {
    return handle_failed_commit(jobs, RetryPolicy::preparation_error(done), tries, later);
  }
  // Only the jobs that have met an expired key fail, also if they only read.
  const bool is_alone = jobs.size() == 1;
  for (ScriptJob& job : std::exchange(jobs, {})) {
    if (is_alone) {
      refuse_job(job, error_line(done));
    } else {
      retry_alone(std::move(job), tries, later);
    }
  }
}

// Commits `batch`. Returns false if the jobs should run again. Otherwise only the jobs that were
// applied, and are still to be answered, remain in `jobs`.
bool ScriptWorker::take_effect(Jobs& jobs, Batch&& batch, ScriptTries& tries, Jobs& later) {
  const Duration patience = patience_of(jobs);
  Instant sent = clock_.now();
  const auto on_stall = [&] { pass_on_readers(jobs, later); };
  const bool answers = may_answer_in_callback(jobs, later);
  Instant ended;
  const Result<BatchResult> done =
      answers ? commit_and_answer(jobs, std::move(batch), patience, ended, on_stall)
              : commit(std::move(batch), patience, sent, on_stall);
  if (!answers) ended = clock_.now();
  const Duration round_trip = ended - sent;
  if (!done.ok()) {
    if (tries.has_cached && done.status().code() == Code::kInvalid) {
      tries.may_cache = false;
      return false;
    }
    // The log has not checked the guards, and a current snapshot may give a valid batch.
    if (done.status().code() == Code::kInvalid && !policy_.is_fresh()) return !fence(jobs, tries);
    handle_failed_commit(jobs, done.status(), tries, later);
    return true;
  }
  on_progress(jobs, tries);
  const bool has_lost_table = table_guards_.on_commit(*done);
  if (done->outcome == ram::Outcome::kApplied) {
    last_progress_ = ended;  // for the queued jobs, even if these have no patient run left
    last_commit_ = {.jobs = jobs.size(), .commands = count_commands(jobs), .at = ended};
    if (answers) jobs.clear();
    for (ScriptJob& job : jobs) job.revision = done->revision;
    if (jobs.size() == 1 && jobs[0].context.needs_own_revision) note_own_write(jobs[0], node_);
    policy_.on_applied(round_trip);
    return true;
  }
  if (has_lost_table) {
    policy_.on_false_conflict(round_trip);
    return false;
  }
  for (ScriptJob& job : jobs) job.had_conflict = true;
  if (tries.pool == ScriptPool::kSlow && tries.timeout_restarts_left == 0 &&
      policy_.run_time() >= patience) {
    // Another run would end too late to commit, and might hold up all other writers.
    for (ScriptJob& job : jobs) job.deadline = clock_.now();
  }
  if (policy_.on_conflict(round_trip, {patience, patience}) == Step::kPause) {
    std::this_thread::sleep_for(policy_.pause());  // tidy: sleep: others get ahead
  }
  return false;
}

// Commits the parts of large values first. The upload does not count as part of the round trip, so
// it advances `sent`.
Result<BatchResult> ScriptWorker::commit(Batch batch, Duration patience, Instant& sent,
                                         OnStall on_stall) {
  const std::unique_ptr<StagedUpload> upload = std::move(upload_);
  if (upload != nullptr) {
    Result<BatchResult> uploaded = BatchResult();
    reservations_.run([&] { uploaded = upload->run(patience); });
    sent = clock_.now();
    if (!uploaded.ok() || uploaded->outcome != ram::Outcome::kApplied) {
      reservations_.release();
      return uploaded;
    }
  }
  return reservations_.commit(std::move(batch), patience, on_stall);
}

// Whether the worker has nothing else to do, and the job needs nothing but its finished replies. An
// owner must end soon after its connection, so a sleeping worker must not keep it alive.
bool ScriptWorker::may_answer_in_callback(const Jobs& jobs, const Jobs& later) const {
  if (commit_wait_.is_worker_needed() || jobs.size() != 1 || !later.empty()) return false;
  const ScriptJob& job = jobs[0];
  return job.done_is_brief && job.writes && job.replies.unwritten.empty() && job.owner == nullptr &&
         !job.context.needs_own_revision && upload_ == nullptr && !reservations_.is_held();
}

// As commit(), but if the batch is applied, the node's thread answers the only job. This may return
// much later, so `ended` gets the time of the result.
Result<BatchResult> ScriptWorker::commit_and_answer(Jobs& jobs, Batch&& batch, Duration patience,
                                                    Instant& ended, OnStall on_stall) {
  Jobs alone = std::exchange(jobs, {});  // out of the reach of `on_stall`
  std::optional<Result<BatchResult>> done;
  const auto on_result = [this, &alone, &done, &ended](Result<BatchResult> result) {
    const bool is_applied = result.ok() && result->outcome == ram::Outcome::kApplied;
    ended = clock_.now();
    done.emplace(std::move(result));
    if (is_applied) alone[0].answer();
    commit_wait_.end_commit(/*needs_worker=*/!is_applied);
  };
  std::vector<Node::Call> calls;
  calls.push_back({std::move(batch), on_result, /*restarts_timeout=*/true});
  node_.commit(std::move(calls), {.timeout = patience});
  commit_wait_.wait(on_stall);
  jobs = std::move(alone);
  reservations_.on_commit(done.value(), /*was_reserved=*/false);
  return std::move(done).value();
}

// Handles a failed commit. One job may have caused the failure, so each is retried, passed on or
// refused separately.
void ScriptWorker::handle_failed_commit(Jobs& jobs, const Status& why, ScriptTries& tries,
                                        Jobs& later) {
  const bool is_alone = jobs.size() == 1;
  for (ScriptJob& job : std::exchange(jobs, {})) {
    if (!job.writes) {
      pass_on_(std::move(job), PoolReason::kOnlyReads);
    } else if (may_be_caused_by_other_job(why) && has_several(job)) {
      pass_on_(std::move(job), PoolReason::kMustSplit);
    } else if (is_alone || !may_be_caused_by_other_job(why)) {
      refuse_job(job, error_line(why));
    } else {
      retry_alone(std::move(job), tries, later);
    }
  }
}

void ScriptWorker::retry_alone(ScriptJob job, const ScriptTries& tries, Jobs& later) {
  need();  // the rest of the job's group waits, so the worker must not sleep after this commit
  Jobs alone;
  alone.push_back(std::move(job));
  std::ranges::move(work(std::move(alone), tries.slice, tries.pool), std::back_inserter(later));
}

// Answers the scripts that read only their declared keys, if no write to those keys is pending.
// Like GET, they need no read barrier.
void ScriptWorker::read_named(Jobs& jobs, ScriptTries& tries, Jobs& later) {
  const auto rest = std::stable_partition(jobs.begin(), jobs.end(), [this](const ScriptJob& job) {
    const std::optional<Words> keys = named_keys(job);
    const ReadOptions options{.reads = job.context.reads, .timeout = std::nullopt};
    return keys && node_.may_read(job.transaction->commands[0].table(), *keys, options) &&
           has_current_code(node_, job.transaction->commands[0], options);
  });
  Jobs named(std::make_move_iterator(jobs.begin()), std::make_move_iterator(rest));
  jobs.erase(jobs.begin(), rest);
  if (named.empty()) return;
  Attempt attempt = node_.attempt();
  group_.run(named, attempt, tries, later);
  for (ScriptJob& job : named) {
    if (job.strays) {
      jobs.push_back(std::move(job));
    } else {
      job.answer();
    }
  }
}

// Waits for a read barrier. If it fails, refuses all jobs and returns false.
bool ScriptWorker::fence(Jobs& jobs, const ScriptTries& tries) {
  const Status passed = fenced(node_, {.reads = reads_of(jobs), .timeout = patience_of(jobs)});
  if (!passed.ok()) {
    for (ScriptJob& job : std::exchange(jobs, {})) refuse_job(job, error_line(passed));
  }
  if (passed.ok()) on_progress(jobs, tries);
  return passed.ok() && policy_.on_barrier() == Step::kRun;
}

// Makes sure that this node knows each script that the jobs name by SHA-1, if any node has loaded
// it. If that takes a read barrier, the jobs need no other.
void ScriptWorker::look_up(Jobs& jobs, const ScriptTries& tries) {
  std::vector<std::string> names;
  for (const ScriptJob& job : jobs) {
    for (const Deferred& command : job.transaction->commands) {
      const auto* const scripted = std::get_if<Scripted>(&command.command().handler);
      if (scripted == nullptr) continue;
      if (*scripted == Scripted::kName && (names.empty() || names.back() != command.words()[1])) {
        names.push_back(to_lower(command.words()[1]));
      }
      if (*scripted != Scripted::kExists) continue;
      for (const std::string_view word : command.words().subspan(2)) {
        names.push_back(to_lower(word));
      }
    }
  }
  if (!names.empty() && !have_passed_barrier(jobs)) {
    std::vector<std::string_view> keys(names.begin(), names.end());
    keys.push_back(value::kScriptsFlushedKey);
    std::erase_if(keys, [](std::string_view key) { return key.size() > kKeyBytesMax; });
    // Writes are tracked by key, whatever their table, so this covers cached scripts too.
    if (!node_.may_read(value::kScriptsTable, keys,
                        {.reads = Reads::kLocal, .timeout = std::nullopt})) {
      const Reads reads = reads_of(jobs) == Reads::kStale ? Reads::kLocal : reads_of(jobs);
      // A failure can be ignored, because the next step then fails too.
      if (fenced(node_, {.reads = reads, .timeout = patience_of(jobs)}).ok()) {
        for (ScriptJob& job : jobs) job.has_passed_barrier = true;
        on_progress(jobs, tries);
      }
    }
  }
  // Always catch up with SCRIPT FLUSH first, so that an earlier flush cannot drop the scripts that
  // these jobs add.
  sources_.follow(node_.moment());
}

// The time until the latest deadline among the jobs.
Duration ScriptWorker::patience_of(const Jobs& jobs) const {
  const Instant now = clock_.now();
  Duration patience = std::chrono::milliseconds(1);
  for (const ScriptJob& job : jobs) patience = std::max(patience, job.deadline - now);
  return patience;
}

// The other pools have jobs that conflict, or that would take long to run again.
bool ScriptWorker::may_guard_tables(const Jobs& jobs, ScriptPool pool, Instant now) const {
  return pool == ScriptPool::kWriting && std::ranges::all_of(jobs, [&](const ScriptJob& job) {
           return policy_.has_time(budget_of(job, now));
         });
}

// For a job that has conflicted, a definite error is better than a commit that times out with an
// unknown outcome.
bool ScriptWorker::has_no_time_to_commit(const ScriptJob& job, Instant now) const {
  return job.had_conflict && !policy_.has_time(budget_of(job, now));
}

// Removes the jobs that are out of time. A job that has not written may be read-only, so it moves
// to the reading pool. The others are refused.
void ScriptWorker::drop_late(Jobs& jobs, const ScriptTries& tries) const {
  const Instant now = clock_.now();
  std::erase_if(jobs, [&](ScriptJob& job) {
    const bool commits = tries.pool != ScriptPool::kReading;
    if (now < job.deadline && !(commits && has_no_time_to_commit(job, now))) return false;
    if (!job.writes && writes_together(tries.pool)) {
      pass_on_(std::move(job), PoolReason::kOnlyReads);
    } else {
      refuse_job(job, why_late(job, tries));
    }
    return true;
  });
}

}  // namespace ram::resp
