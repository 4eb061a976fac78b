// A running transaction of one connection: its Executor, and the adapter between that and the
// front.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "resp/exec/executor.h"
#include "resp/exec/script_job.h"

namespace ram::resp {

class Execution final : private ExecutorPort {
 public:
  struct Options {
    bool is_alone = false;            // its reply is that of its only command, not an array
    bool is_tracked = false;          // the client caches what it reads
    bool has_passed_barrier = false;  // since the request arrived
    std::shared_ptr<const Owner> owner;
  };

  // The first three outlive this.
  Execution(Front& front, Connection& connection, const RequestContext& context,
            const std::shared_ptr<Transaction>& transaction, Options options);
  // An open request still completes, but its result is dropped.
  ~Execution();
  Execution(const Execution&) = delete;
  Execution& operator=(const Execution&) = delete;

  // As in Executor.
  void start();
  bool start_pipelined(uint64_t& list_growth, std::weak_ptr<Moment>& moment);

  Executor& executor() { return executor_; }
  bool is_alone() const { return options_.is_alone; }
  bool tracks_rows() const { return tracks_rows_; }
  // Of its commit; 0 if it has none, or changed nothing.
  uint64_t revision() const { return revision_; }
  // Null: not known yet. Requires: it has sent a commit, and has not finished.
  Result<BatchResult>* commit_result() override;

 private:
  void track_reads();

  Batch new_batch() override;
  void commit(Batch&& batch, size_t bytes) override;
  void fence() override;
  const Status* fence_result() override;
  void hand_to_worker(std::shared_ptr<const Transaction> transaction, bool is_row) override;
  ScriptJob::Replies* worker_result() override;
  void release() override;
  RunMemory run_memory() override;
  Verdict ask_memory(size_t bytes) override;
  std::string lost_rights(const Transaction& transaction) override;
  bool run_control(const Deferred& command, std::string& reply) override;
  void yield() override;
  void note_reads(const Lookups& lookups, std::span<const Looked> looked) override;
  bool renew_watches(Transaction& transaction) override;
  bool is_sure_to_conflict(const Transaction& transaction) override;

  Front& front_;
  Connection& connection_;
  const RequestContext& context_;
  const Options options_;
  const bool tracks_rows_;  // as in Executor::Options
  // The open request, if any.
  std::optional<uint32_t> call_;
  uint64_t fence_ = 0;
  uint64_t revision_ = 0;
  std::unique_ptr<ScriptJob::Replies> from_worker_;
  Executor executor_;
};

struct JobRequest {
  std::shared_ptr<const Transaction> transaction;
  uint32_t call;  // from NodeCalls::begin_call()
  bool is_tracked;
  bool has_passed_barrier = false;               // as in ScriptJob
  std::shared_ptr<const Owner> owner = nullptr;  // as in ScriptJob
  bool is_row = true;                            // likewise
  // Where the replies go. Null: they are the call's answer.
  ScriptJob::Replies* replies = nullptr;
};

// Hands a job to the worker threads. The call completes with the job, and NodeCalls::answer() then
// delivers the replies.
void submit_job(Front& front, Connection& connection, const RequestContext& context,
                JobRequest request);

}  // namespace ram::resp
