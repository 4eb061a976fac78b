// A client's work for the script threads: a command that runs a script, or an EXEC that has one.
//
// Created on the loop thread, then owned by the thread that runs it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "access/users.h"
#include "base/clock.h"
#include "ram/owner.h"
#include "ram/table.h"
#include "resp/exec/attempt_run.h"
#include "resp/exec/script_pools.h"
#include "resp/exec/transaction.h"
#include "resp/protocol/reply.h"
#include "resp/registry/command.h"

namespace ram::resp {

class BlockedKeys;
class LoopLink;

// Whether the command runs a script, or manages the known scripts.
inline bool is_script(const Command& command) {
  return command.is<Scripted>();
}

// The context of a request, plus the values that a worker cannot look up at the front.
struct JobContext : RequestContext {
  bool asks_for_looks = false;
  bool is_monitored = false;
  // For CLIENT TRACKING NOLOOP. The jobs of a group are not told which revision is whose.
  bool needs_own_revision = false;
  Duration script_timeout = std::chrono::hours(1);  // for each run
  size_t memory_limit = 0;  // of the cluster, for the script cache and large results; 0: none
  // May be null: an EXEC runs again after a conflict, and its user may be disabled by then.
  std::shared_ptr<const access::User> user = nullptr;
  std::shared_ptr<LoopLink> loop = nullptr;  // for Control commands that need the node or front
  uint64_t client = 0;                       // the id of the sender
  // As in RunMemory. Shared with the connection, which may close first. Null: nothing is refused.
  std::shared_ptr<MemoryGrant> grant = nullptr;
  size_t held_bytes = 0;
  size_t earlier_reply_bytes = 0;
  size_t kept_heap_bytes_max = SIZE_MAX;  // as in script::Run
};

struct ScriptJob {
  // There is a reply for each script and data command. The others are empty.
  struct Replies : CommandReplies {
    // If refused, nothing was applied and there are no other replies. `refusal` is the error line,
    // or empty if a watched key has changed.
    bool is_refused = false;
    std::string refusal;
    // Not 0: the commands that have no reply in `each` did not run, and the first of them needs
    // this much memory. They can be submitted again.
    size_t bytes_wanted = 0;
    // The first ACL denial, if any.
    std::string_view denied;  // "command", "key", ...; empty: no denial
    std::string denied_object;
    Lookups lookups;
    std::vector<Looked> looked;       // only with asks_for_looks
    std::vector<uint64_t> revisions;  // of its commits; only with needs_own_revision
    std::vector<char> monitor_lines;  // only with is_monitored; cheaper to move than a string
  };

  // Marks the job as not applied. `why` becomes Replies::refusal.
  void refuse(std::string why) {
    replies.each.clear();
    replies.unwritten.clear();
    replies.refusal = std::move(why);
    replies.is_refused = true;
  }
  // Completes the job with its current replies. Call it once.
  void answer();
  // Counts its timeout from `progress`, if that is later than before.
  void restart_timeout(Instant progress) {
    if (progress > asked) deadline = progress + (deadline - std::exchange(asked, progress));
  }

  std::shared_ptr<const Transaction> transaction;
  // Whether the commands were merely pipelined together, so that each has its own reply or error.
  bool is_row = false;
  JobContext context;
  // Set if a command has kOwns. The owner must live until the job's writes are applied, or its
  // ephemeral keys would never be deleted.
  std::shared_ptr<const Owner> owner = nullptr;
  Instant asked;
  Instant deadline;  // for waiting and retrying; a run that has begun is not stopped by it
  std::function<void(Replies)> done;  // once, from any thread; `loop` is woken afterwards
  Replies replies;                    // so far
  bool writes = false;                // it has tried to write, at least once
  bool allows_oom = false;            // all its writes come from scripts with that flag
  bool strays = false;                // it read a key that it had not declared
  bool had_conflict = false;          // it has conflicted at least once
  bool awaits_expiry = false;         // it has left the reading pool to remove an expired key
  bool has_passed_barrier = false;    // in its read mode, since its last command arrived
  bool done_is_brief = false;         // `done` never waits, so the node's thread may call it
  uint64_t revision = 0;              // of its commit
  // The clients that were blocked when it arrived. Later ones are concurrent with it.
  const BlockedKeys* blocked_keys = nullptr;
  uint64_t last_waiter = 0;  // 0: none
};

// Answers each job, and then wakes each of their loops once. A loop that is woken for the first
// reply often preempts this thread, and would send the replies in as many turns.
void answer_all(std::span<ScriptJob> jobs);

// Removes and returns the jobs that may need no commit. Both parts keep their order.
std::vector<ScriptJob> take_possible_readers(std::vector<ScriptJob>& jobs);

// Gives up a job that cannot finish in its pool.
using PassOn = std::function<void(ScriptJob job, PoolReason why)>;

// Adds the replies of the next `count` pipelined commands, which ran as a job of their own. Those
// that lacked memory get none, and no later command may run.
void append_replies(ScriptJob::Replies& to, ScriptJob::Replies part, size_t count, Version version);
// Cuts a row down to its first `count` commands. Once those are answered, the rest is passed on.
void split_row(ScriptJob& row, size_t count, const Clock& clock, const PassOn& pass_on);

}  // namespace ram::resp
