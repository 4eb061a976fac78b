// Runs a list of commands as one transaction: those between MULTI and EXEC, or a single command
// that cannot take the pipeline's direct path.
//
// The data commands take effect at one point, by the first of these plans that fits:
//
// - Worker: the list has a script. A script thread runs all of it (script_runner.h).
// - Logged: it writes, and has only Writes and Reads that can be captured (capture.h). Each command
//   is a step of one log entry, so the transaction never conflicts.
// - Optimistic: the commands run here on an Attempt, which is committed if nothing that they read
//   has changed. A list that only reads needs no commit. After a conflict, or if it takes long, the
//   list moves to a worker.
//
// The log may refuse a logged transaction, because its answers are too large or a member is too old
// for steps. It then runs as an optimistic one.
//
// The list may hold several pipelined requests, which share the optimistic plan (share()). Requests
// that do not fit, and all but the first if the plan fails, are removed from it without having run.
//
// A run whose replies get no memory applies nothing, waits for it, and starts again.
//
// The Control commands run after that. A command that fails does not affect the others. A changed
// watched key, or a failed commit, fails the whole list, and no Control command runs.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/retry_policy.h"
#include "ram/attempt.h"
#include "ram/batch.h"
#include "ram/node.h"
#include "resp/exec/attempt_run.h"
#include "resp/exec/script_job.h"
#include "resp/exec/transaction.h"

namespace ram::resp {

// What an Executor needs of its connection.
class ExecutorPort {
 public:
  // An empty batch that has memory from earlier commits.
  virtual Batch new_batch() = 0;
  // Requests to the node. At most one is open, until release(). Its result is null until it has
  // arrived; the Executor is run again then.
  virtual void commit(Batch&& batch, size_t bytes) = 0;
  virtual Result<BatchResult>* commit_result() = 0;
  virtual void fence() = 0;
  virtual const Status* fence_result() = 0;
  virtual void hand_to_worker(std::shared_ptr<const Transaction> transaction, bool is_row) = 0;
  virtual ScriptJob::Replies* worker_result() = 0;
  virtual void release() = 0;

  // For a run on this thread.
  virtual RunMemory run_memory() = 0;
  // Asks for the memory of another run. After Verdict::kWaits, the Executor is run again later.
  virtual Verdict ask_memory(size_t bytes) = 0;
  // The error line if the client may no longer run `transaction`; otherwise empty.
  virtual std::string lost_rights(const Transaction& transaction) = 0;

  // Returns false if the reply is not known yet. It is then called again with the same command.
  virtual bool run_control(const Deferred& command, std::string& reply) = 0;
  // Schedules the Executor for the next turn.
  virtual void yield() = 0;
  // Reports lookups for INFO, and keys for keymiss notifications.
  virtual void note_reads(const Lookups& lookups, std::span<const Looked> looked) = 0;
  // Calls Transaction::renew() with what the front knows of absent keys.
  virtual bool renew_watches(Transaction& transaction) = 0;
  // Whether a commit of `transaction` could only report that a watched key has changed.
  virtual bool is_sure_to_conflict(const Transaction& transaction) = 0;

 protected:
  ~ExecutorPort() = default;
};

class Executor {
 public:
  struct Options {
    bool tracks_rows;         // the client caches, and a command reads a range
    bool has_passed_barrier;  // since the first request arrived
    Duration patience;        // how long it may keep restarting, counted from the first restart
  };
  // What the connection may still do in this turn.
  struct Budget {
    size_t& keys;
    size_t& bytes;
  };

  struct Sharing {
    std::vector<size_t> starts;  // the first command of each request but the first
    // Each request is one optimistic command, so a worker can run them as a row (script_job.h).
    bool is_row = false;
    bool starts_on_worker = false;
  };

  // The references outlive this.
  Executor(ExecutorPort& port, const RequestContext& context, Options options,
           std::shared_ptr<Transaction> transaction);

  // Picks a plan and sends its first request.
  void start();
  // Call it before start(). Requires: all commands are data commands, and no key is watched.
  void share(Sharing sharing) { sharing_ = std::move(sharing); }
  // Starts the logged plan, which does not fall back by itself. Returns false, with nothing sent,
  // if it does not fit. `list_growth` is as in WriteCall. If it needs a Moment, it shares `moment`,
  // or sets it.
  bool start_pipelined(uint64_t& list_growth, std::weak_ptr<Moment>& moment);
  // Whether that plan has finished with a refusal that an attempt may avoid.
  bool needs_attempt() const { return needs_attempt_; }
  // Starts that attempt. Requires: no later write has been sent.
  void start_attempt();
  // Continues as far as possible. Returns true when the transaction is finished.
  bool run(Budget budget);

  // Once it is finished, and if nothing was applied: the error line, or an empty string if a
  // watched key has changed. Otherwise replies() has the reply of each command.
  const std::optional<std::string>& refusal() const { return refusal_; }
  CommandReplies& replies() { return replies_; }
  const Transaction& transaction() const { return *transaction_; }
  bool has_conflicted() const { return has_conflicted_; }
  // The size of the replies that its reads have gathered.
  size_t bytes() const {
    if (!run_) return captured_bytes_ + progress_.bytes;
    return std::max(run_->held_bytes(), attempt_ != nullptr ? memory_.allocated_bytes() : 0);
  }

 private:
  enum class Stage : uint8_t {
    kLogged,
    kFence,
    kAttempt,
    kCommit,
    kWorker,
    kMemory,
    kControl,
    kFinished
  };
  // The position of a data command in a logged transaction.
  struct Step {
    size_t command;
    size_t step;
    AnswerWriter answer;  // null for a Read
  };

  // The await and run functions return false if they have to wait, and true if they changed stage.
  bool try_logged(uint64_t* list_growth = nullptr);
  bool await_logged(Budget budget);
  bool answer_steps(BatchResult& result, Budget budget);
  void start_optimistic(bool writes);
  bool await_fence();
  bool run_attempt(Budget budget);
  AttemptRun::End run_commands(Budget budget, Instant slice_end, bool& needs_worker);
  bool await_commit();
  void finish_attempt(uint64_t revision);
  void start_worker();
  bool await_worker();
  void wait_for_memory(size_t bytes);
  bool await_memory();
  bool run_controls();

  bool is_shared() const { return !sharing_.starts.empty(); }
  // Removes the requests from this command on.
  void drop_requests(size_t start);
  void restart_unshared();
  // Handles a failure that applied nothing, and that another request of the list may have caused.
  void refuse_unless_shared(std::string why);
  void on_limit(std::string why);

  void on_watch_failed();
  void refuse(std::string why);

  ExecutorPort& port_;
  const RequestContext& context_;
  const Options options_;
  const std::shared_ptr<Transaction> transaction_;  // shared with a worker, which only reads it
  Stage stage_ = Stage::kControl;
  CommandReplies replies_;
  std::optional<std::string> refusal_;

  Sharing sharing_;
  bool is_pipelined_ = false;
  bool needs_attempt_ = false;
  bool has_conflicted_ = false;

  std::vector<Step> steps_;
  std::shared_ptr<Moment> before_commit_;  // keeps the collections that the steps capture
  size_t next_step_ = 0;                   // to be answered
  Progress progress_;                      // of that step
  size_t captured_bytes_ = 0;              // of the replies to earlier reads

  std::unique_ptr<Attempt> attempt_;  // while commands run on it
  std::optional<AttemptRun> run_;
  RunMemory memory_;  // of that run
  size_t bytes_wanted_ = 0;
  bool was_on_worker_ = false;
  RetryPolicy policy_;  // a retry that needs a wait or a second commit moves to a worker
  std::vector<Looked> looked_;

  std::optional<Instant> first_restart_;
  size_t next_control_ = 0;
};

}  // namespace ram::resp
