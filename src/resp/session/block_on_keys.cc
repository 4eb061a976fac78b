#include "resp/session/block_on_keys.h"

#include <optional>
#include <string>
#include <utility>

#include "base/wait_errors.h"
#include "resp/exec/transaction.h"
#include "resp/session/blocked_command.h"
#include "resp/session/connection.h"

namespace ram::resp {
namespace {

// What a connection knows of its waiting call. Shared with the reply, which passes through the
// node's thread and is only used on the connection's.
class KeyWaitState {
 public:
  KeyWaitState(Connection& connection, std::shared_ptr<BlockingCommand> command)
      : connection_(connection), command_(std::move(command)) {}

  Transaction& request() { return request_; }
  void set_waiting(Waiting waiting) { waiting_ = std::move(waiting); }

  void interrupt(std::string_view error) {
    if (error_) return;
    error_ = error;
    waiting_.stop();
  }

  void cancel() {
    if (!std::exchange(is_over_, true)) waiting_.cancel();
  }

  void write_reply(const Result<bool>& served, Reply& reply) {
    if (is_over_) return;
    if (served.ok() && *served) {
      // Rights that were changed at another node may not have interrupted it yet.
      if (const std::string why = connection_.login().lost_rights(request_); !why.empty()) {
        cancel();
        return reply.error(why);
      }
    }
    is_over_ = true;
    if (served.ok() && *served) return command_->write_reply(reply);
    // No reply, as when Redis shuts down. A worker of Celery or RQ reconnects after a closed
    // connection, but exits after an error.
    if (served.ok() ? error_ == kWaitEndedByLeaving
                    : served.status().message() == kWaitEndedByLeaving) {
      return connection_.close_after_reply();
    }
    if (!served.ok()) return reply.error(served.status());
    error_ && !error_->empty() ? reply.error(*error_) : reply.null_array();
  }

 private:
  Connection& connection_;  // exists when its reply is written
  const std::shared_ptr<BlockingCommand> command_;
  Transaction request_;
  Waiting waiting_{nullptr};
  std::optional<std::string> error_;  // with which it was interrupted
  bool is_over_ = false;
};

}  // namespace

void block_on_keys(ControlCall& call, std::shared_ptr<BlockingCommand> command, KeyWait options) {
  Connection& connection = call.connection();
  options.reads = call.read_options().reads;
  const auto state = std::make_shared<KeyWaitState>(connection, command);
  state->request().table = call.table;
  // A request that is too large for this is too large for the pop, too.
  (void)state->request().add(*connection.client().last_command, call.words);
  state->set_waiting(wait_for_keys(
      call.node().table(call.table), std::move(command), std::move(options),
      [state, finish = call.later()](Result<bool> served) {
        finish([state, result = std::move(served)](Reply& to) { state->write_reply(result, to); });
      }));
  connection.pipeline().block(std::make_unique<BlockedCommand>(BlockedCommand::Handlers{
      .cancel = [state] { state->cancel(); },
      .interrupt = [state](std::string_view error) { state->interrupt(error); },
      .request = &state->request()}));
}

}  // namespace ram::resp
