// Scripts of a client, on their way to the threads that run them, and back.
//
// Those that came together go together, as one transaction if they can: so a pipeline of them is no
// row of round trips. Of an EXEC with scripts between its commands, all that is about keys runs
// there; the rest here, as always.
#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "resp/exec/execution.h"
#include "resp/exec/script_job.h"
#include "resp/exec/script_runner.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_table.h"
#include "resp/session/client_line.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

constexpr size_t kPipelinedScriptsMax = 64;

struct How {
  bool is_row = false;
  bool is_tracked = false;  // the client is to know when what they read changes
  Instant deadline;
  std::shared_ptr<const Owner> owner = nullptr;
};

void run_scripts(Front& front, const Client& client, std::shared_ptr<const Transaction> said,
                 const How& how, std::function<void(ScriptJob::Replies)> done) {
  front.scripts().run({.said = std::move(said),
                       .is_row = how.is_row,
                       .version = client.version,
                       .reads = client.reads,
                       .names_events = front.key_events().any(),
                       .asks_for_looks = how.is_tracked || front.key_events().have_misses(),
                       .memory_limit = front.options().memory_bytes_max,
                       .user = client.identity.visitor->user,
                       .user_name = client.identity.visitor->name,
                       .owner = how.owner,
                       .loop = front.loop_link(),
                       .client = client.id,
                       .asked = front.clock().now(),
                       .deadline = how.deadline,
                       .done = std::move(done),
                       .replies = {}});
}

// For INFO, ACL LOG, and who wants to know of what they looked for.
void note(const ScriptJob::Replies& replies, Front& front, Connection& connection,
          bool is_tracked) {
  front.stats().lookups += replies.lookups;
  front.miss(replies.looked);
  if (is_tracked) front.tracking().follow(connection, replies.looked);
  if (replies.denied.empty()) return;
  const Instant now = front.clock().now();
  front.denials().add({.reason = replies.denied,
                       .context = "lua",
                       .object = replies.denied_object,
                       .user = connection.client().identity.visitor->name,
                       .client = client_line(connection, now),
                       .at = now});
}

}  // namespace

// ---- alone ----

bool Connection::is_next_script() {
  const Words words = request();
  const Command* const command = words.empty() ? nullptr : find_command(words);
  return command != nullptr && is_script(*command) && !client_.skip_next_reply;
}

bool Connection::dispatch_script(const Command& command, Words words) {
  if (scripts_ != nullptr) {
    // What comes after a flush is remembered once that has taken effect.
    return scripts_->commands.size() < kPipelinedScriptsMax &&
           std::get<Scripted>(scripts_->commands.back().command().handler) != Scripted::kFlush &&
           scripts_->add(command, words);
  }
  if (!queue_.empty()) return false;
  auto said = std::make_shared<Transaction>();
  said->table = client_.table;
  if (!said->add(command, words)) {
    return refuse("ERR a script and its arguments have at most " +
                  std::to_string(kTransactionBytesMax) + " bytes");
  }
  scripts_ = std::move(said);
  enqueue({.command = &command,
           .kind = Kind::kCall,
           .exclusive = true,
           .is_tracked = client_.tracked != nullptr && client_.tracked->remembers_scripts(),
           .words = 0,
           .call = front_.begin_call(*this),
           .fence = 0,
           .answer = nullptr,
           .begin = parsed_ + parser_.size()},
          words);
  return true;
}

void Connection::hand_over_scripts() {
  const size_t count = scripts_->commands.size();
  const bool is_tracked = queue_.back().is_tracked;
  run_scripts(front_, client_, std::exchange(scripts_, nullptr),
              {.is_row = true,
               .is_tracked = is_tracked,
               .deadline = front_.clock().now() + front_.options().patience()},
              [finish = front_.finish_of(queue_.back().call), count, is_tracked, front = &front_,
               id = client_.id](ScriptJob::Replies replies) {
                finish([front, id, count, is_tracked, replies = std::move(replies)](Reply& reply) {
                  // The connection that asked is there when its answer is written.
                  note(replies, *front, *front->connections().at(id), is_tracked);
                  for (size_t i = 0; i < count; ++i) {
                    replies.is_refused ? reply.error(replies.refusal) : reply.raw(replies.each[i]);
                  }
                });
              });
}

// ---- between MULTI and EXEC ----

void Connection::begin_scripts(Queued& exec) {
  Execution& execution = *execution_;
  execution.stage = Execution::Stage::kScripts;
  exec.kind = Kind::kCall;
  exec.call = front_.begin_call(*this);
  const bool owns = std::ranges::any_of(execution.parts, [this](const Execution::Part& part) {
    return owner_for(part.command.command()) != nullptr;
  });
  run_scripts(front_, client_, execution.transaction,
              {.is_tracked = exec.is_tracked,
               .deadline = execution.deadline,
               .owner = owns ? owner_ : nullptr},
              [finish = front_.finish_of(exec.call),
               scripted = execution.scripted](ScriptJob::Replies replies) {
                *scripted = std::move(replies);
                finish([](Reply&) {});
              });
}

bool Connection::end_scripts(Queued& exec) {
  if (!front_.call(exec.call).done) return false;
  let_go(exec);
  Execution& execution = *execution_;
  ScriptJob::Replies& said = *execution.scripted;
  note(said, front_, *this, exec.is_tracked);
  if (said.is_refused && said.refusal.empty()) return abort_exec(exec);
  if (said.is_refused) return refuse_exec([&said](Reply& to) { to.error(said.refusal); });
  for (size_t i = 0; i < execution.parts.size(); ++i) {
    Execution::Part& part = execution.parts[i];
    part.reply = std::move(said.each.at(i));
    part.pieces.clear();
    part.is_about_keys |= is_script(part.command.command());
  }
  execution.next = 0;
  execution.stage = Execution::Stage::kRest;
  return run_rest(exec);
}

}  // namespace ram::resp
