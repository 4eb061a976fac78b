#include "resp/blocking/block_on_keys.h"

#include <optional>
#include <string>
#include <utility>

#include "base/reason.h"
#include "resp/exec/script_runner.h"
#include "resp/exec/transaction.h"
#include "resp/push/tracking.h"
#include "resp/session/blocked_command.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"
#include "resp/session/server_state.h"

namespace ram::resp {
namespace {

// What a connection knows of its waiting call. Shared with the reply, which passes through the
// node's thread and is only used on the connection's.
class KeyWaitState {
 public:
  KeyWaitState(const ControlCall& call, std::shared_ptr<BlockingCommand> command, bool takes)
      : connection_(call.connection()),
        tracking_(call.front().tracking()),
        command_(std::move(command)),
        takes_(takes),
        is_tracked_(connection_.client().tracked && connection_.client().tracked->remembers()) {}

  Transaction& request() { return request_; }
  void set_waiting(Waiting waiting) { waiting_ = std::move(waiting); }

  void interrupt(const Interruption& how) {
    if (interruption_) return;
    interruption_ = how;
    waiting_.stop();
  }

  bool finish_without_waiting() { return command_->stop_when_blocked(waiting_); }
  bool has_waited() { return command_->has_waited(); }

  // After the reply, or instead of it.
  void end() {
    command_->forget_waiting();
    if (!std::exchange(is_over_, true)) return waiting_.cancel();
    // Not earlier: invalidations overtake the reply of a blocked command.
    if (is_tracked_ && connection_.client().tracked) {
      tracking_.follow(connection_, command_->keys_read());
    }
  }

  void write_reply(const Result<bool>& served, Reply& reply) {
    if (is_over_) return;
    if (served.ok() && *served) {
      // Rights that were changed at another node may not have interrupted it yet.
      if (const std::string why = connection_.login().lost_rights(request_); !why.empty()) {
        is_tracked_ = false;
        end();
        if (!command_->has_lasting_effect()) return reply.error(why);
        return reply.error(
            Status::unknown_outcome("the command was applied, but its reply is withheld: " + why));
      }
      // One write can wake any number of readers.
      if (const size_t bytes = command_->copied_bytes(); bytes > kSmallItemBytes) {
        const Verdict verdict = connection_.ask_for_memory(bytes);
        if (verdict == Verdict::kWaits) return connection_.pipeline().postpone_answer();
        if (verdict == Verdict::kRefused) {
          is_tracked_ = false;
          end();
          return reply.error(kNoClientMemory);
        }
      }
    }
    is_over_ = true;
    if (served.ok() && *served) {
      if (takes_ && !command_->has_lasting_effect()) connection_.deliver_popped(waiting_);
      return command_->write_reply(reply);
    }
    // No reply, as when Redis shuts down. A worker of Celery or RQ reconnects after a closed
    // connection, but exits after an error.
    const Interruption how = interruption_.value_or(Interruption());
    if (served.ok() ? how.is_leaving : reason_of(served.status()) == Reason::kLeaving) {
      return connection_.close_after_reply();
    }
    if (!served.ok()) return reply.error(served.status());
    how.error.empty() ? reply.null_array() : reply.error(how.error);
  }

 private:
  Connection& connection_;  // exists when its reply is written
  Tracking& tracking_;
  const std::shared_ptr<BlockingCommand> command_;
  const bool takes_;  // false: it only reads
  bool is_tracked_;
  Transaction request_;
  Waiting waiting_{nullptr};
  std::optional<Interruption> interruption_;
  bool is_over_ = false;
};

}  // namespace

bool BlockingCommand::stop_when_blocked(const Waiting& waiting) {
  const std::lock_guard lock(mutex_);
  to_stop_ = waiting;
  return !has_waited_;
}

void BlockingCommand::forget_waiting() {
  const std::lock_guard lock(mutex_);
  to_stop_ = Waiting(nullptr);
}

bool BlockingCommand::has_waited() {
  const std::lock_guard lock(mutex_);
  return has_waited_;
}

void BlockingCommand::on_blocked() {
  std::unique_lock lock(mutex_);
  has_waited_ = true;
  const Waiting waiting = to_stop_;
  lock.unlock();
  waiting.stop();
}

void block_on_keys(ControlCall& call, std::shared_ptr<BlockingCommand> command, Kind kind,
                   KeyWait options) {
  Connection& connection = call.connection();
  const size_t parked =
      bytes_of_waiting(call.words, options.keys.size(), call.table.size() + options.group.size());
  if (!connection.try_block(parked)) {
    return call.later()([](Reply& to) { to.error(kTooMuchParked); });
  }
  options.reads = call.read_options().reads;
  const auto state = std::make_shared<KeyWaitState>(call, command, options.count > 0);
  state->request().table = call.table;
  // A request that is too large for this is too large for the pop, too.
  (void)state->request().add(*connection.client().last_command, call.words);
  const std::shared_ptr<BlockedKeys>& blocked = call.server().scripts().blocked_keys();
  BlockedKeys::Waiter added = blocked->add(call.table, options.keys, kind);
  state->set_waiting(wait_for_keys(
      call.node().table(call.table), std::move(command), std::move(options),
      [state, blocked, waiter = std::move(added), finish = call.later()](Result<bool> served) {
        blocked->remove(waiter);
        finish([state, result = std::move(served)](Reply& to) { state->write_reply(result, to); });
      }));
  connection.pipeline().block(std::make_unique<BlockedCommand>(BlockedCommand::Handlers{
      .cancel = [state] { state->end(); },
      .interrupt = [state](const Interruption& how) { state->interrupt(how); },
      .request = &state->request(),
      .finish_without_waiting = [state] { return state->finish_without_waiting(); },
      .has_waited = [state] { return state->has_waited(); },
      .parked_bytes = parked}));
}

}  // namespace ram::resp
