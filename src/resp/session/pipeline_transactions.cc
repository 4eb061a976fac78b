// How transactions and scripts enter a connection's pipeline, and how their replies leave it.
// exec/executor.h and exec/script_runner.h run them.
#include <algorithm>
#include <string>
#include <utility>

#include "base/limits.h"
#include "resp/exec/script_runner.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"

namespace ram::resp {
namespace {

constexpr size_t kPipelinedScriptsMax = 64;

std::string transaction_too_large() {
  return "ERR the transaction is larger than " + std::to_string(kTransactionBytesMax) + " bytes";
}

}  // namespace

// ---- transactions ----

bool Pipeline::defer(const Command& command, Words words) {
  // WATCH, which is refused here, may be waiting for its turn.
  if (!queue_.empty() && unacknowledged_ == 0) return false;
  if (!client_.transaction->add(command, words)) return refuse(transaction_too_large());
  if (unacknowledged_ > 0) {
    ++unacknowledged_;
    return true;
  }
  return reply([this](Reply& to) {
    output_.acknowledge(to, "QUEUED");
    return true;
  });
}

bool Pipeline::dispatch_exec(const Command& command, Words words) {
  if (!client_.in_multi()) return refuse("ERR EXEC without MULTI");
  const std::string denial = connection_.login().lost_rights(*client_.transaction);
  const bool is_pipelined =
      (!queue_.empty() || has_more_input()) && denial.empty() && may_pipeline(*client_.transaction);
  if (!queue_.empty() && !is_pipelined) return false;
  const std::shared_ptr<Transaction> transaction = std::move(client_.transaction);
  if (transaction->is_abandoned) {
    note_write_refused();
    return refuse_exec(
        "EXECABORT Transaction discarded because it stayed unfinished while its memory was needed; "
        "nothing was applied. Send it again, or give the node more memory");
  }
  if (transaction->is_refused) {
    return refuse_exec("EXECABORT Transaction discarded because of previous errors.");
  }
  if (!denial.empty()) return refuse_exec(denial);
  if (transaction->has_failed_watch) return refuse_exec({});
  if (front_.monitors().are_on()) [[unlikely]] {
    for (const Deferred& one : transaction->commands) {
      front_.monitors().note(client_, one.table(), one.command(), one.words());
    }
  }
  if (is_pipelined) {
    enqueue_block(command, words, make_execution(transaction, /*is_alone=*/false));
  } else {
    execute(command, words, transaction, /*is_alone=*/false);
  }
  charge_last(transaction->bytes);
  return true;
}

// The client's watched keys stay watched.
[[gnu::noinline]] bool Pipeline::dispatch_alone(const Command& command, Words words) {
  if (!queue_.empty()) return false;
  const auto alone = std::make_shared<Transaction>();
  alone->table = client_.table;
  if (!alone->add(command, words)) return refuse(transaction_too_large());
  execute(command, words, alone, /*is_alone=*/true);
  return true;
}

std::unique_ptr<Execution> Pipeline::make_execution(const std::shared_ptr<Transaction>& transaction,
                                                    bool is_alone) {
  const bool is_tracked = client_.tracked != nullptr && client_.tracked->remembers();
  const bool owns = std::ranges::any_of(transaction->commands, [this](const Deferred& one) {
    return connection_.owner_for(one.command()) != nullptr;
  });
  return std::make_unique<Execution>(
      front_, connection_, context(front_.key_events()), transaction,
      Execution::Options{.is_alone = is_alone,
                         .is_tracked = is_tracked,
                         .has_passed_barrier = has_passed_barrier(),
                         .owner = owns ? connection_.owner() : nullptr});
}

void Pipeline::execute(const Command& command, Words words,
                       const std::shared_ptr<Transaction>& transaction, bool is_alone) {
  execution_ = make_execution(transaction, is_alone);
  if (has_more_input()) share_attempt(transaction, is_alone);
  execution_->start();
  enqueue({.command = &command,
           .kind = Kind::kRead,  // which holds no call: the Execution has its own
           .exclusive = true,
           .words = 0,
           .call = 0,
           .fence = 0,
           .answer = nullptr,
           .begin = parsed_ + parser_.size()},
          words);
}

bool Pipeline::refuse_exec(std::string_view error) {
  return reply([error](Reply& to) {
    error.empty() ? to.null_array() : to.error(error);
    return true;
  });
}

bool Pipeline::answer_exec(const Queued& exec) {
  if (!execution_->executor().run({.keys = keys_budget_, .bytes = bytes_budget_})) return false;
  if (is_shard_ && holds_reply(exec)) return false;
  if (execution_->executor().needs_attempt()) return answer_refused_block();
  const std::unique_ptr<Execution> execution = std::move(execution_);
  Executor& executor = execution->executor();
  exec_revision_ = execution->revision();
  if (group_ != nullptr) take_shared_replies(executor);
  if (executor.refusal()) return refuse_exec(*executor.refusal());
  CommandReplies& replies = executor.replies();
  if (execution->is_alone()) {
    replies.join_pieces();
    return reply([&replies](Reply& to) {
      to.raw(replies.each.front());
      return true;
    });
  }
  for (size_t i = 0; i < replies.each.size(); ++i) {
    front_.command_stats().answered(executor.transaction().commands[i].command(), exec.asked,
                                    replies.each[i].starts_with('-'));
  }
  const size_t before = output_.tail().size();
  reply([&replies](Reply& to) {
    to.array(replies.each.size());
    return true;
  });
  // Nothing was written if the client wants no replies.
  if (output_.tail().size() > before) append_replies(replies);
  return true;
}

void Pipeline::append_replies(CommandReplies& replies) {
  Progress rest;
  auto long_reply = replies.pieces.begin();
  for (size_t i = 0; i < replies.each.size(); ++i) {
    std::string& output = rest.pieces.empty() ? output_.tail() : rest.pieces.back();
    output += replies.each[i];
    // Every command needs a reply, or the client would lose count.
    if (replies.each[i].empty()) Reply(output, client_.version).null();
    if (long_reply == replies.pieces.end() || long_reply->first != i) continue;
    for (std::string& piece : long_reply->second) rest.pieces.push_back(std::move(piece));
    ++long_reply;
  }
  for (const std::string& piece : rest.pieces) rest.bytes += piece.size();
  if (!rest.pieces.empty()) output_.append_pieces(rest);
}

// ---- scripts outside MULTI ----
//
// Pipelined scripts go to the script threads together, and share a commit if they can.

bool Pipeline::dispatch_script(const Command& command, Words words) {
  if (scripts_ != nullptr) {
    // A script that follows SCRIPT FLUSH is cached only after the flush has taken effect.
    const bool joins =
        scripts_->commands.size() < kPipelinedScriptsMax && charged_ < front_.memory().window() &&
        std::get<Scripted>(scripts_->commands.back().command().handler) != Scripted::kFlush &&
        scripts_->add(command, words);
    if (!joins) return false;
    charge_last(parser_.size());
    scripts_have_barrier_ &= has_passed_barrier();
    return true;
  }
  if (!queue_.empty()) return false;
  auto first = std::make_shared<Transaction>();
  first->table = client_.table;
  if (!first->add(command, words)) {
    return refuse("ERR a script and its arguments have at most " +
                  std::to_string(kTransactionBytesMax) + " bytes");
  }
  scripts_ = std::move(first);
  scripts_have_barrier_ = has_passed_barrier();
  enqueue({.command = &command,
           .kind = Kind::kCall,
           .exclusive = true,
           .is_tracked = client_.tracked != nullptr && client_.tracked->remembers_scripts(),
           .words = 0,
           .call = front_.calls().begin_call(connection_.caller()),
           .fence = 0,
           .answer = nullptr,
           .begin = parsed_ + parser_.size()},
          words);
  return true;
}

void Pipeline::hand_over_scripts() {
  submit_job(front_, connection_, context(front_.key_events()),
             {.transaction = std::exchange(scripts_, nullptr),
              .call = queue_.back().call,
              .is_tracked = queue_.back().is_tracked,
              .has_passed_barrier = scripts_have_barrier_});
}

}  // namespace ram::resp
