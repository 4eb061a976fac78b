// What stands between MULTI and EXEC: kept, and then run. And commands that are attempts, which run
// like a transaction of that one alone.
//
// What is about keys comes first, and takes effect at one point, in one of two ways:
//
// - As steps of one transaction, if each is a write or a read (capture.h). The log works
//   them out, one after the other, with nothing between them: it never has to be tried again.
// - Else, or if the log has no room for their answers, or members too old for them, as an attempt
//   (connection_attempt.cc).
//
// Then comes what is about this connection or this server, for what that says is no part of the
// moment. A command that fails leaves the others standing. A watched key that has changed, or lack
// of room, fails all, and nothing is run.
#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "ram/attempt.h"
#include "resp/exec/capture.h"
#include "resp/exec/execution.h"
#include "resp/exec/script_runner.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_table.h"
#include "resp/session/client_call.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

std::string too_large() {
  return "ERR the transaction is larger than " + std::to_string(kTransactionBytesMax) + " bytes";
}

}  // namespace

Execution::Execution(std::shared_ptr<Transaction> said, bool alone, Instant until)
    : transaction(std::move(said)), is_alone(alone), deadline(until) {
  parts.reserve(transaction->commands.size());
  for (const Deferred& command : transaction->commands) {
    parts.push_back({.command = command, .is_about_keys = command.command().is_data_command()});
  }
}

// ---- MULTI ... EXEC ----

bool Connection::defer(const Command& command, Words words) {
  // WATCH, which is refused here, may be waiting for its turn.
  if (!queue_.empty()) return false;
  if (!client_.transaction->add(command, words)) return refuse(too_large());
  return reply([](Reply& to) {
    to.simple("QUEUED");
    return true;
  });
}

bool Connection::dispatch_exec(const Command& command, Words words) {
  if (!queue_.empty()) return false;
  const auto refuse_with = [this](std::string_view error) {
    return reply([error](Reply& to) {
      to.error(error);
      return true;
    });
  };
  if (!client_.in_multi()) return refuse_with("ERR EXEC without MULTI");
  std::unique_ptr<Transaction> said = std::move(client_.transaction);
  if (said->is_refused) {
    return refuse_with("EXECABORT Transaction discarded because of previous errors.");
  }
  if (const std::string why = lost_rights(*said); !why.empty()) return refuse_with(why);
  if (said->is_blind) {
    return reply([](Reply& to) {
      to.null_array();
      return true;
    });
  }
  if (!said->watches.empty()) renew_watches(*said);  // which spares a first try in vain
  execute(command, words, std::move(said), /*is_alone=*/false);
  return true;
}

// What is watched stays so.
bool Connection::dispatch_attempt(const Command& command, Words words) {
  if (!queue_.empty()) return false;
  auto alone = std::make_unique<Transaction>();
  alone->table = client_.table;
  if (!alone->add(command, words)) return refuse(too_large());
  execute(command, words, std::move(alone), /*is_alone=*/true);
  return true;
}

void Connection::execute(const Command& command, Words words, std::unique_ptr<Transaction> said,
                         bool is_alone) {
  execution_ = std::make_unique<Execution>(std::move(said), is_alone,
                                           front_.clock().now() + front_.options().patience());
  Queued exec{.command = &command,
              .kind = Kind::kRead,  // what holds nothing
              .exclusive = true,
              .is_tracked = client_.tracked != nullptr && client_.tracked->remembers(),
              .words = 0,
              .call = 0,
              .fence = 0,
              .answer = nullptr,
              .begin = parsed_ + parser_.size()};
  begin_exec(exec);
  enqueue(exec, words);
}

void Connection::begin_exec(Queued& exec) {
  Execution& execution = *execution_;
  if (exec.is_tracked) {
    for (const Execution::Part& part : execution.parts) {
      const Deferred& said = part.command;
      if (!said.command().has(kReadonly)) continue;
      front_.tracking().note(*this, said.command(), said.words(), said.table());
    }
  }
  if (has_scripts(*execution.transaction)) return begin_scripts(exec);
  bool writes = false;
  bool all_are_steps = true;
  bool none = execution.transaction->watches.empty();
  for (const Execution::Part& part : execution.parts) {
    if (!part.is_about_keys) continue;
    none = false;
    writes |= part.command.command().has(kWrite);
    all_are_steps &= !part.command.command().is<UpdateHandler>();
  }
  if (none) {
    execution.stage = Execution::Stage::kRest;
  } else if (!writes || !all_are_steps || front_.key_events().have_misses() ||
             !commit_steps(exec)) {
    begin_attempt(exec);
  }
}

bool Connection::answer_exec(Queued& exec) {
  switch (execution_->stage) {
    case Execution::Stage::kSteps:
      return end_steps(exec);
    case Execution::Stage::kAttempt:
      return run_attempt(exec);
    case Execution::Stage::kCommit:
      return end_attempt(exec);
    case Execution::Stage::kScripts:
      return end_scripts(exec);
    case Execution::Stage::kRest:
      return run_rest(exec);
  }
  RAM_CHECK(false);
}

void Connection::let_go(Queued& queued) {
  if (queued.kind != Kind::kRead) {
    front_.release_call(queued.call);
  } else if (queued.fence != 0) {
    front_.leave_fence(queued.fence);
  }
  queued.kind = Kind::kRead;
  queued.fence = 0;
}

// ---- as steps ----

// False: there is nothing to commit.
bool Connection::commit_steps(Queued& exec) {
  Execution& execution = *execution_;
  for (const Execution::Part& part : execution.parts) {
    const bool reads = part.command.command().is<ReadHandler>();
    if (reads && !is_worth_capturing(part.command, front_.node())) return false;
  }
  Batch batch;
  execution.transaction->guard(batch);
  for (Execution::Part& part : execution.parts) {
    if (!part.is_about_keys) continue;
    part.step = batch.steps();
    batch.step();
    if (part.command.command().is<ReadHandler>()) {
      capture(part.command, batch);
      continue;
    }
    WriteCall call{.table = part.command.table(),
                   .words = part.command.words(),
                   .batch = batch,
                   .clock = front_.clock(),
                   .names_events = front_.key_events().any(),
                   .owner = owner_for(part.command.command())};
    Reply error(part.reply, client_.version);
    std::get<WriteHandler>(part.command.command().handler)(call, error);
    part.written.answer = call.answer;
  }
  if (batch.edits() == 0) return false;
  exec.kind = Kind::kWrite;
  exec.call = front_.commit(*this, std::move(batch), execution.transaction->bytes);
  return true;
}

bool Connection::end_steps(Queued& exec) {
  Execution& execution = *execution_;
  Front::Call& call = front_.call(exec.call);
  if (!call.done) return false;
  if (!call.result.ok()) {
    if (call.result.status().code() != Code::kInvalid) {
      return refuse_exec([&call](Reply& to) { to.error(call.result.status()); });
    }
    let_go(exec);
    begin_attempt(exec);
    return run_attempt(exec);
  }
  if (call.result->outcome != Outcome::kApplied) return abort_exec(exec);
  for (Execution::Part& part : execution.parts) {
    if (part.command.command().is<ReadHandler>()) {
      Reply to(part.reply, client_.version);
      reply_from_capture(part.command, call.result->steps.at(part.step), front_.stats().lookups,
                         to);
    } else if (part.written.answer != nullptr) {
      part.written.result = std::move(call.result->steps.at(part.step));
    }
  }
  execution.revision = call.result->revision;
  let_go(exec);
  return end_attempt(exec);
}

// ---- the rest ----

// What ends or begins subscriptions comes last, when the node is asked nothing more: a message must
// not get there before the reply.
bool Connection::run_rest(Queued& exec) {
  Execution& execution = *execution_;
  const size_t count = execution.parts.size();
  for (; execution.next < 2 * count; ++execution.next) {
    Execution::Part& part = execution.parts[execution.next % count];
    const bool is_last = part.command.command().has(kSubscribes);
    if (part.is_about_keys || is_last != (execution.next >= count)) continue;
    Reply to(part.reply, client_.version);
    if (!execution.asks) {
      ClientCall control(front_, *this, part.command.words(), /*in_transaction=*/true);
      std::get<ControlHandler>(part.command.command().handler)(control, to);
      if (!control.deferred()) continue;
      execution.asks = true;
      exec.kind = Kind::kCall;
      exec.call = *control.deferred();
    }
    Front::Call& call = front_.call(exec.call);
    if (!call.done) return false;
    call.answer(to);
    let_go(exec);
    execution.asks = false;
  }
  return reply_to_exec();
}

bool Connection::renew_watches(Transaction& transaction) {
  const Moment now = front_.node().moment();  // first, so that the history covers it
  return transaction.renew(now, front_.absent_keys_.catch_up());
}

// The log knows an absent key only by a stamp that it shares with others.
bool Connection::abort_exec(Queued& exec) {
  execution_->attempt.reset();
  if (!renew_watches(*execution_->transaction)) {
    return refuse_exec([](Reply& to) { to.null_array(); });
  }
  if (front_.clock().now() >= execution_->deadline) {
    return refuse_exec([](Reply& to) {
      to.error(
          "TRYAGAIN other keys were deleted too often to confirm that the watched keys are still "
          "absent; nothing was applied. Watch fewer absent keys, or use SET NX or MSETNX");
    });
  }
  let_go(exec);
  execution_ = std::make_unique<Execution>(execution_->transaction, /*is_alone=*/false,
                                           execution_->deadline);
  begin_exec(exec);
  front_.again(*this);
  return false;
}

bool Connection::refuse_exec(FunctionRef<void(Reply&)> why) {
  execution_->attempt.reset();
  const bool answered = reply([&why](Reply& to) {
    why(to);
    return true;
  });
  execution_.reset();
  return answered;
}

bool Connection::reply_to_exec() {
  const std::unique_ptr<Execution> execution = std::move(execution_);
  if (execution->is_alone) {
    return reply([&execution](Reply& to) {
      to.raw(execution->parts.front().reply);
      return true;
    });
  }
  for (const Execution::Part& part : execution->parts) {
    front_.command_stats().answered(part.command.command(), queue_.front().asked,
                                    part.reply.starts_with('-'));
  }
  const size_t before = output_.size();
  reply([&execution](Reply& to) {
    to.array(execution->parts.size());
    return true;
  });
  // Nothing was written if the client wants no replies.
  if (output_.size() == before) return true;
  Progress rest;
  for (Execution::Part& part : execution->parts) {
    // Each has one, or the client would lose count.
    if (part.reply.empty()) Reply(part.reply, client_.version).null();
    std::string& output = rest.pieces.empty() ? output_ : rest.pieces.back();
    output += part.reply;
    if (part.pieces.empty()) continue;
    for (std::string& piece : part.pieces) rest.pieces.push_back(std::move(piece));
  }
  for (const std::string& piece : rest.pieces) rest.bytes += piece.size();
  if (!rest.pieces.empty()) append_pieces(rest);
  return true;
}

}  // namespace ram::resp
