#include "resp/exec/executor.h"

#include <algorithm>
#include <utility>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/check.h"
#include "resp/exec/capture.h"
#include "resp/exec/import_transaction.h"
#include "resp/exec/script_commands.h"
#include "resp/exec/script_host.h"
#include "resp/exec/script_runner.h"
#include "resp/exec/turn_timer.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {

// Whether a snapshot taken now is current for all that `transaction` reads or watches. Writes of
// other keys may be in flight.
bool may_read_named_keys(const Node& node, const Transaction& transaction, ReadOptions options) {
  size_t count = transaction.watches.size();
  bool has_asked = false;  // each question also checks the lease
  const auto may_read = [&](std::string_view table, Words keys) {
    has_asked = true;
    return count <= kNamedKeysMax && node.may_read(table, keys, options);
  };
  std::vector<std::string_view> storage;
  for (const Deferred& one : transaction.commands) {
    const Command& command = one.command();
    if (command.has(kNamesTable)) return false;
    if (!command.is_data_command()) continue;
    if (!reads_only_named_keys(command, one.words())) return false;
    const Words keys = keys_of(command, one.words(), storage);
    count += keys.size();
    if (!may_read(one.table(), keys)) return false;
  }
  for (const auto& [name, watch] : transaction.watches) {
    const std::string_view key = name.second;
    if (!may_read(name.first, Words(&key, 1))) return false;
  }
  return has_asked;
}

}  // namespace

Executor::Executor(ExecutorPort& port, const RequestContext& context, Options options,
                   std::shared_ptr<Transaction> transaction)
    : port_(port), context_(context), options_(options), transaction_(std::move(transaction)) {}

void Executor::start() {
  if (sharing_.starts_on_worker || has_scripts(*transaction_)) return start_worker();
  if (is_shared()) return start_optimistic(/*writes=*/true);
  bool has_data = !transaction_->watches.empty();
  bool writes = false;    // changes keys
  bool uses_log = false;  // changes keys, or publishes
  for (const Deferred& one : transaction_->commands) {
    const Command& command = one.command();
    if (!command.is_data_command()) continue;
    has_data = true;
    writes |= command.has(kWrite);
    uses_log |= !command.has(kReadonly);
  }
  if (!has_data) {
    replies_.reset(transaction_->commands.size());
    stage_ = Stage::kControl;
  } else if (!writes || context_.events.have_misses() || !try_logged()) {
    start_optimistic(uses_log);
  }
}

bool Executor::start_pipelined(uint64_t& list_growth, std::weak_ptr<Moment>& moment) {
  before_commit_ = moment.lock();
  is_pipelined_ = !context_.events.have_misses() && try_logged(&list_growth);
  moment = before_commit_;
  if (!is_pipelined_) before_commit_.reset();
  return is_pipelined_;
}

void Executor::start_attempt() {
  needs_attempt_ = false;
  refusal_.reset();
  start_optimistic(/*writes=*/true);
}

bool Executor::run(Budget budget) {
  for (bool goes_on = true; goes_on;) {
    switch (stage_) {
      case Stage::kLogged:
        goes_on = await_logged(budget);
        break;
      case Stage::kFence:
        goes_on = await_fence();
        break;
      case Stage::kAttempt:
        goes_on = run_attempt(budget);
        break;
      case Stage::kCommit:
        goes_on = await_commit();
        break;
      case Stage::kWorker:
        goes_on = await_worker();
        break;
      case Stage::kMemory:
        goes_on = await_memory();
        break;
      case Stage::kControl:
        goes_on = run_controls();
        break;
      case Stage::kFinished:
        return true;
    }
  }
  return false;
}

void Executor::refuse(std::string why) {
  attempt_.reset();
  port_.release();
  refusal_ = std::move(why);
  stage_ = Stage::kFinished;
}

// The log tracks an absent key only by a change stamp that it shares with other keys. If only those
// other keys have changed, the transaction starts again in the next turn.
void Executor::on_watch_failed() {
  attempt_.reset();
  port_.release();
  if (!port_.renew_watches(*transaction_)) return refuse({});
  const Instant now = context_.clock->now();
  if (!first_restart_) first_restart_ = now;
  if (now - *first_restart_ >= options_.patience) {
    return refuse(
        "TRYAGAIN other keys were deleted too often to confirm that the watched keys are still "
        "absent; nothing was applied. Watch fewer absent keys, or use SET NX or MSETNX");
  }
  start();
  port_.yield();
}

// ---- several requests ----

void Executor::drop_requests(size_t start) {
  while (transaction_->commands.size() > start) transaction_->commands.pop_back();
  std::erase_if(sharing_.starts, [start](size_t each) { return each >= start; });
  replies_.each.resize(start);
}

void Executor::restart_unshared() {
  attempt_.reset();
  run_.reset();
  port_.release();
  drop_requests(sharing_.starts.front());
  policy_.restart();
  start();
  port_.yield();
}

void Executor::refuse_unless_shared(std::string why) {
  is_shared() ? restart_unshared() : refuse(std::move(why));
}

// No commit has checked the snapshot, and a current one may not exceed the limit.
void Executor::on_limit(std::string why) {
  if (policy_.is_fresh() || is_shared()) return refuse_unless_shared(std::move(why));
  attempt_.reset();
  port_.release();
  port_.fence();
  stage_ = Stage::kFence;
}

// ---- logged ----

// Returns false if a command does not fit this plan, or if there is nothing to commit.
// `list_growth` is set if earlier writes may be in flight.
bool Executor::try_logged(uint64_t* list_growth) {
  const std::vector<Deferred>& commands = transaction_->commands;
  bool keeps_trees = false;
  const bool fits = std::ranges::all_of(commands, [&](const Deferred& one) {
    if (!one.command().is<ReadHandler>()) return !one.command().is<UpdateHandler>();
    keeps_trees = keeps_trees || may_capture_tree(one);
    return is_worth_capturing(one, *context_.node, commands.size());
  });
  if (!fits) return false;
  replies_.reset(commands.size());
  steps_.clear();
  steps_.reserve(commands.size());
  Batch batch = port_.new_batch();
  transaction_->guard(batch);
  for (size_t i = 0; i < commands.size(); ++i) {
    const Deferred& one = commands[i];
    if (!one.command().is_data_command()) continue;
    const size_t step = batch.steps();
    batch.step();
    if (one.command().is<ReadHandler>()) {
      capture(one, batch);
      steps_.push_back({.command = i, .step = step, .answer = nullptr});
      continue;
    }
    Reply error(replies_.each[i], context_.version);
    const WriteCall call =
        run_write(one.command(), context_, one.table(), one.words(), batch, error, list_growth);
    if (call.needs_attempt) {
      if (list_growth != nullptr) return false;
      start_worker();
      return true;
    }
    if (call.answer == nullptr && is_import(*transaction_)) return false;
    if (call.answer != nullptr)
      steps_.push_back({.command = i, .step = step, .answer = call.answer});
  }
  if (batch.edits() == 0) return false;
  if (!transaction_->watches.empty() && port_.is_sure_to_conflict(*transaction_)) {
    refuse({});
    return true;
  }
  if (keeps_trees && before_commit_ == nullptr) {
    before_commit_.reset(new Moment(context_.node->moment()));  // make_shared would need a move
    Detail::keep_long(*before_commit_);
  }
  port_.commit(std::move(batch), transaction_->bytes);
  stage_ = Stage::kLogged;
  return true;
}

bool Executor::await_logged(Budget budget) {
  Result<BatchResult>* const done = port_.commit_result();
  if (done == nullptr) return false;
  Result<BatchResult>& result = *done;
  if (!result.ok() || result->outcome != Outcome::kApplied) before_commit_.reset();
  if (!result.ok() && (is_pipelined_ || result.status().code() != Code::kInvalid)) {
    needs_attempt_ = result.status().code() == Code::kInvalid;
    refuse(error_line(result.status()));
    return true;
  }
  if (!result.ok()) {
    port_.release();
    start_optimistic(/*writes=*/true);
    return true;
  }
  if (result->outcome != Outcome::kApplied) {
    on_watch_failed();
    return stage_ == Stage::kFinished;
  }
  if (!answer_steps(*result, budget)) {
    port_.yield();
    return false;
  }
  before_commit_.reset();
  port_.release();
  stage_ = Stage::kControl;
  return true;
}

// Returns false if the rest has to wait for the next turn.
bool Executor::answer_steps(BatchResult& result, Budget budget) {
  Lookups lookups;
  const size_t bytes_before = captured_bytes_;
  TurnTimer timer(*context_.clock);
  for (; next_step_ < steps_.size(); ++next_step_) {
    const Step& step = steps_[next_step_];
    BatchResult& its = result.steps.at(step.step);
    its.revision = result.revision;
    Reply reply(replies_.each[step.command], context_.version);
    if (step.answer != nullptr) {
      reply_to_write(step.answer, its, reply);
      continue;
    }
    if (captured_bytes_ - bytes_before > budget.bytes || timer.is_over()) break;
    const Deferred& read = transaction_->commands[step.command];
    // The reads share one limit. The transaction is applied, so only those beyond it fail.
    if (captured_bytes_ > context_.reply_bytes_max) {
      reply.error("ERR the transaction was applied, but the replies to its reads are larger than " +
                  std::to_string(context_.reply_bytes_max) +
                  " bytes: read less in one transaction");
      continue;
    }
    const bool is_done = reply_from_capture(read, its, context_, progress_, lookups, reply);
    trim_reply(progress_.pieces.empty() ? reply.output() : progress_.pieces.back());
    if (!is_done) break;
    captured_bytes_ += reply.output().size() + progress_.bytes;
    if (!progress_.pieces.empty()) {
      replies_.pieces.emplace_back(step.command, std::move(progress_.pieces));
    }
    progress_ = {};
  }
  port_.note_reads(lookups, {});
  return next_step_ == steps_.size();
}

// ---- optimistic ----

void Executor::start_optimistic(bool writes) {
  const ReadOptions options{.reads = context_.reads, .timeout = std::nullopt};
  policy_.set_fresh((options_.has_passed_barrier && !is_shared()) ||
                    context_.node->may_read_all(options) ||
                    (!writes && may_read_named_keys(*context_.node, *transaction_, options)));
  // A transaction that writes needs no read barrier: its commit fails if its snapshot was stale.
  stage_ = policy_.is_fresh() || writes ? Stage::kAttempt : Stage::kFence;
  if (stage_ == Stage::kFence) port_.fence();
}

bool Executor::await_fence() {
  const Status* const fenced = port_.fence_result();
  if (fenced == nullptr) return false;
  if (!fenced->ok()) {
    refuse(error_line(*fenced));
    return true;
  }
  port_.release();
  policy_.on_barrier();
  stage_ = Stage::kAttempt;
  return true;
}

bool Executor::run_attempt(Budget budget) {
  if (attempt_ == nullptr) {
    attempt_.reset(new Attempt(context_.node->attempt()));  // make_unique would need a move
    if (!ram::has_data(*attempt_)) {
      refuse_unless_shared(error_line(no_data_status()));
      return stage_ == Stage::kFinished;
    }
    const bool notes_looks = context_.events.have_misses() || options_.tracks_rows;
    run_.emplace(context_, *attempt_, *transaction_, replies_, notes_looks ? &looked_ : nullptr);
    run_->call().is_on_loop = true;
    memory_ = port_.run_memory();
    run_->call().memory = &memory_;
    looked_.clear();
    if (is_shared()) Detail::expect_edits(*attempt_, transaction_->commands.size());
    if (!transaction_->holds(*attempt_)) {
      on_watch_failed();
      return stage_ == Stage::kFinished;
    }
  }
  memory_.resume();
  const Instant slice_end = context_.clock->now() + kScriptSlice;
  bool needs_worker = false;
  switch (run_commands(budget, slice_end, needs_worker)) {
    case AttemptRun::End::kDone:
      break;
    case AttemptRun::End::kTooLarge:
      on_limit(run_->refusal());
      return true;
    case AttemptRun::End::kNotServed:
      refuse_unless_shared(run_->refusal());
      return true;
    case AttemptRun::End::kNoMemory:
      wait_for_memory(memory_.wanted());
      return true;
    case AttemptRun::End::kStopped:
    case AttemptRun::End::kPaused:
      Detail::keep_long(*attempt_);
      // Other clients wait while it runs here.
      if (context_.clock->now() >= slice_end || needs_worker) {
        start_worker();
      } else if (memory_.pause()) {
        port_.yield();
      } else {
        wait_for_memory(memory_.wanted());
        return true;
      }
      return false;
  }
  if (is_shared() && Detail::is_spent(*attempt_)) {
    restart_unshared();
    return true;
  }
  const std::unique_ptr<Attempt> attempt = std::move(attempt_);
  CallTime time;
  const bool needs_preparation = policy_.prepare(*attempt, time).has_value();
  const RetryPolicy::Step next = policy_.on_run({attempt->changes(), needs_preparation});
  if (next == RetryPolicy::Step::kPrepare) {
    start_worker();  // the worker commits what has to come first
  } else if (next == RetryPolicy::Step::kCommit) {
    Batch batch = attempt->batch();
    transaction_->guard(batch);
    port_.commit(std::move(batch), transaction_->bytes);
    stage_ = Stage::kCommit;
  } else if (next == RetryPolicy::Step::kDone) {
    finish_attempt(/*revision=*/0);
  } else {
    // No commit confirms the snapshot, so it runs again after a read barrier.
    port_.fence();
    stage_ = Stage::kFence;
  }
  return true;
}

AttemptRun::End Executor::run_commands(Budget budget, Instant slice_end, bool& needs_worker) {
  const size_t bytes_before = run_->bytes();
  size_t dropped_from = 0;
  const auto may_run = [&](const Deferred& one) {
    if (!one.command().is_data_command()) return true;
    const Instant now = context_.clock->now();
    const auto index = static_cast<size_t>(&one - transaction_->commands.data());
    if (std::ranges::binary_search(sharing_.starts, index)) {
      // Leave the remaining requests to the next commit, so that the slice does not end in the
      // middle of one.
      if (now >= slice_end - kScriptSlice / 4 || run_->bytes() >= context_.turn_bytes_max) {
        dropped_from = index;
        return false;
      }
      attempt_->begin_portion();
      memory_.forbid_overdraft();
    }
    if (budget.keys == 0 || run_->bytes() - bytes_before >= budget.bytes) return false;
    if (now >= slice_end) return false;
    budget.keys -= std::min(budget.keys, one.words().size());
    return true;
  };
  const AttemptRun::End end = run_->run(may_run, [](const Deferred&, std::string&) {});
  budget.bytes -= std::min(budget.bytes, run_->bytes() - bytes_before);
  if (end != AttemptRun::End::kNoMemory) {
    port_.note_reads(std::exchange(run_->call().lookups, {}), {});
  }
  needs_worker = run_->call().needs_worker;
  if (dropped_from == 0) return end;
  drop_requests(dropped_from);
  return AttemptRun::End::kDone;
}

bool Executor::await_commit() {
  const Result<BatchResult>* const done = port_.commit_result();
  if (done == nullptr) return false;
  const Result<BatchResult>& result = *done;
  if (!result.ok() && result.status().perhaps_applied()) {
    refuse(error_line(result.status()));
  } else if (!result.ok() && result.status().code() == Code::kInvalid) {
    on_limit(error_line(result.status()));
  } else if (!result.ok()) {
    refuse_unless_shared(error_line(result.status()));
  } else if (result->outcome != Outcome::kApplied) {
    has_conflicted_ = true;
    start_worker();  // where conflicting transactions take turns
  } else {
    finish_attempt(result->revision);
  }
  return true;
}

void Executor::finish_attempt(uint64_t revision) {
  port_.release();
  port_.note_reads({}, looked_);
  replies_.write_unwritten(revision, context_.version);
  stage_ = Stage::kControl;
}

// ---- on a worker ----

void Executor::start_worker() {
  if (is_shared() && !sharing_.is_row) return restart_unshared();
  attempt_.reset();
  run_.reset();
  replies_.reset(0);
  port_.release();
  port_.hand_to_worker(transaction_, /*is_row=*/is_shared());
  stage_ = Stage::kWorker;
}

bool Executor::await_worker() {
  ScriptJob::Replies* const result = port_.worker_result();
  if (result == nullptr) return false;
  if (result->bytes_wanted > 0) [[unlikely]] {
    if (result->each.empty()) {
      wait_for_memory(result->bytes_wanted);
      return true;
    }
    drop_requests(result->each.size());  // the pipeline starts them again
  }
  if (result->is_refused && result->refusal.empty()) {
    on_watch_failed();
    return stage_ == Stage::kFinished;
  }
  if (result->is_refused) {
    refuse(std::move(result->refusal));
    return true;
  }
  replies_.each = std::move(result->each);
  RAM_CHECK(replies_.each.size() == transaction_->commands.size());
  port_.release();
  stage_ = Stage::kControl;
  return true;
}

// ---- memory ----

// It holds neither a snapshot nor a worker meanwhile.
void Executor::wait_for_memory(size_t bytes) {
  was_on_worker_ = stage_ == Stage::kWorker;
  // The others may be why it was refused, so it tries alone first.
  bytes_wanted_ = is_shared() ? 0 : bytes;
  attempt_.reset();
  run_.reset();
  if (is_shared()) drop_requests(sharing_.starts.front());
  replies_.reset(0);
  port_.release();
  stage_ = Stage::kMemory;
}

bool Executor::await_memory() {
  const Verdict verdict = port_.ask_memory(bytes_wanted_);
  if (verdict == Verdict::kWaits) return false;
  std::string why = verdict == Verdict::kRefused ? std::string(no_memory_error(bytes_wanted_))
                                                 : port_.lost_rights(*transaction_);
  policy_.restart();
  if (!why.empty()) {
    refuse(std::move(why));
  } else if (was_on_worker_) {
    start_worker();
  } else {
    start_optimistic(std::ranges::any_of(transaction_->commands, [](const Deferred& one) {
      return one.command().is_data_command() && !one.command().has(kReadonly);
    }));
  }
  return true;
}

// ---- Control commands ----

// Two passes. Subscriptions change in the second, when nothing can wait any more: a message must
// not reach the client before the reply to EXEC.
bool Executor::run_controls() {
  const size_t count = transaction_->commands.size();
  for (; next_control_ < 2 * count; ++next_control_) {
    const bool is_second_pass = next_control_ >= count;
    const size_t index = is_second_pass ? next_control_ - count : next_control_;
    const Deferred& one = transaction_->commands[index];
    if (!one.command().is<ControlHandler>() || one.command().has(kSubscribes) != is_second_pass) {
      continue;
    }
    if (!port_.run_control(one, replies_.each[index])) return false;
  }
  stage_ = Stage::kFinished;
  return true;
}

}  // namespace ram::resp
