// What stands between MULTI and EXEC, and commands alone, as an attempt (ram/attempt.h).
//
// They run here, in one moment with their own edits on top, and are committed if what they saw is
// still so. If not, and if they take long, they run again where scripts do, whose attempts let each
// other go ahead (script_worker.h). What only reads ends with its moment.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "ram/attempt.h"
#include "resp/exec/execution.h"
#include "resp/exec/script_commands.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {

void Connection::begin_attempt(Queued& exec) {
  Execution& execution = *execution_;
  execution.stage = Execution::Stage::kAttempt;
  const ReadOptions options{.reads = client_.reads, .timeout = std::nullopt};
  execution.is_fresh = front_.node().may_read_all(options);
  // Of those that write the log says whether the moment was an old one.
  const bool writes = std::ranges::any_of(execution.parts, [](const Execution::Part& part) {
    return part.is_about_keys && !part.command.command().has(kReadonly);
  });
  if (!execution.is_fresh && !writes) exec.fence = front_.join_fence(*this);
}

bool Connection::run_attempt(Queued& exec) {
  Execution& execution = *execution_;
  if (exec.fence != 0) {
    const Status* const fenced = front_.fence_status(exec.fence);
    if (fenced == nullptr) return false;
    if (!fenced->ok()) return refuse_exec([fenced](Reply& to) { to.error(*fenced); });
    let_go(exec);
    execution.is_fresh = true;
  }
  if (execution.attempt == nullptr) {
    execution.attempt.reset(new Attempt(front_.node().attempt()));
    execution.next = execution.bytes = 0;
    execution.looked.clear();
    if (!execution.transaction->holds(*execution.attempt)) return abort_exec(exec);
  }
  const Instant begun = front_.clock().now();
  if (!run_on_keys(execution)) {
    // Others wait behind it.
    if (front_.clock().now() - begun < kScriptSlice) {
      front_.again(*this);
    } else {
      execution.attempt.reset();
      begin_scripts(exec);
    }
    return false;
  }
  if (execution.bytes > front_.options().reply_bytes_max) {
    return refuse_exec([this](Reply& to) {
      to.error("ERR the replies would be larger than " +
               std::to_string(front_.options().reply_bytes_max) + " bytes; nothing was applied");
    });
  }
  const std::unique_ptr<Attempt> attempt = std::move(execution.attempt);
  if (!attempt->changes()) {
    if (execution.is_fresh) return end_attempt(exec);
    exec.fence = front_.join_fence(*this);
    return false;
  }
  Batch batch = attempt->batch();
  execution.transaction->guard(batch);
  execution.stage = Execution::Stage::kCommit;
  exec.kind = Kind::kWrite;
  exec.call = front_.commit(*this, std::move(batch), execution.transaction->bytes);
  return false;
}

// Runs the commands on the attempt, as far as this turn allows. True: that was all, or too much.
bool Connection::run_on_keys(Execution& execution) {
  const FrontOptions& options = front_.options();
  const AttemptLimits limits{.reply_bytes_max = options.reply_bytes_max,
                             .keys_per_turn = options.keys_per_turn,
                             .turn_bytes_max = options.turn_bytes_max};
  const Instant late = front_.clock().now() + kScriptSlice;
  for (; execution.next < execution.parts.size(); ++execution.next) {
    Execution::Part& part = execution.parts[execution.next];
    if (!part.is_about_keys) continue;
    if (keys_budget_ == 0 || bytes_budget_ == 0 || front_.clock().now() >= late) return false;
    UpdateCall call{.attempt = *execution.attempt,
                    .table = part.command.table(),
                    .words = part.command.words(),
                    .clock = front_.clock(),
                    .names_events = front_.key_events().any(),
                    .looked = front_.key_events().have_misses() ? &execution.looked : nullptr,
                    .owner = owner_for(part.command.command()),
                    .user = client_.identity.visitor->name};
    keys_budget_ -= std::min(keys_budget_, call.words.size());
    part.reply.clear();
    Reply to(part.reply, client_.version);
    if (!run_on_attempt(part.command.command(), call, limits, execution.progress, part.written,
                        to)) {
      return false;
    }
    front_.stats().lookups += call.lookups;
    execution.bytes += execution.progress.bytes;
    execution.take_pieces(part);
    execution.bytes += part.reply.size();
    bytes_budget_ -= std::min(bytes_budget_, part.reply.size());
    if (execution.bytes > options.reply_bytes_max) return true;
  }
  return true;
}

// Whatever was to be committed is.
bool Connection::end_attempt(Queued& exec) {
  Execution& execution = *execution_;
  if (exec.kind == Kind::kWrite) {
    const Front::Call& call = front_.call(exec.call);
    if (!call.done) return false;
    if (!call.result.ok()) {
      return refuse_exec([&call](Reply& to) { to.error(call.result.status()); });
    }
    const BatchResult& result = *call.result;
    if (result.outcome != Outcome::kApplied) {
      let_go(exec);
      begin_scripts(exec);
      return false;
    }
    execution.revision = result.revision;
    let_go(exec);
  }
  front_.miss(execution.looked);
  for (Execution::Part& part : execution.parts) {
    if (part.written.answer == nullptr) continue;
    Reply to(part.reply, client_.version);
    part.written.say(execution.revision, to);
  }
  execution.next = 0;
  execution.stage = Execution::Stage::kRest;
  return run_rest(exec);
}

}  // namespace ram::resp
