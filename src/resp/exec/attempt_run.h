// Runs the commands of a transaction on an Attempt, in order. The run can stop before any command
// and between the slices of a long read, and continue later.
//
// Use it only on the thread of the attempt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "resp/exec/on_attempt.h"
#include "resp/exec/transaction.h"
#include "resp/registry/run_memory.h"

namespace ram::resp {

// The replies to the commands of a transaction, by the index of the command.
struct CommandReplies {
  std::vector<std::string> each;
  // Replies that cannot be written before the transaction has its revision.
  std::vector<std::pair<size_t, Written>> unwritten;
  // The elements that follow the header of a long reply, in the order of the commands.
  std::vector<std::pair<size_t, std::vector<std::string>>> pieces;

  // Resets this to one empty reply for each of `commands`.
  void reset(size_t commands);
  void write_unwritten(uint64_t revision, Version version);
  // Appends the pieces to their replies.
  void join_pieces();
};

class AttemptRun {
 public:
  enum class End : uint8_t {
    kDone,
    kStopped,    // by may_run()
    kPaused,     // a long read has finished a slice
    kTooLarge,   // for one transaction; see refusal()
    kNoMemory,   // UpdateCall::memory has refused its replies
    kNotServed,  // it needs a slot that this shard does not serve; see refusal()
  };
  // Asked before each command and before each further slice of it.
  using MayRun = FunctionRef<bool(const Deferred& command)>;
  // Runs each command that is not a data command.
  using RunOther = FunctionRef<void(const Deferred& command, std::string& reply)>;

  // Resets `replies`. The references outlive this, except that `attempt` is needed only for run().
  // `looked` is as in UpdateCall.
  AttemptRun(const RequestContext& context, Attempt& attempt, const Transaction& transaction,
             CommandReplies& replies, std::vector<Looked>* looked);

  // What the commands are given. run() sets its table and words for each.
  UpdateCall& call() { return call_; }
  End run(MayRun may_run, RunOther run_other) {
    return call_.context.is_shard ? run_on_shard(may_run, run_other)
                                  : run_commands(may_run, run_other);
  }

  // The size of the finished replies.
  size_t bytes() const { return bytes_; }
  // With the one that is being written.
  size_t held_bytes() const { return bytes_ + progress_.bytes; }
  // After End::kTooLarge or End::kNotServed, the error for the whole transaction.
  const std::string& refusal() const { return refusal_; }

 private:
  bool run_data_command(const Command& command);
  bool may_hold_replies() const {
    return call_.memory == nullptr || call_.memory->hold_replies(held_bytes());
  }
  End run_commands(MayRun may_run, RunOther run_other);
  End run_on_shard(MayRun may_run, RunOther run_other);

  const Transaction& transaction_;
  CommandReplies& replies_;
  UpdateCall call_;
  size_t next_ = 0;
  Progress progress_;  // of that command
  size_t bytes_ = 0;
  std::string refusal_;
};

}  // namespace ram::resp
