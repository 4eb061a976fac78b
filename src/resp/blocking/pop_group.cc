#include "resp/blocking/pop_group.h"

#include <optional>
#include <utility>

#include "resp/session/blocked_command.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// Shared with the reply, which passes through the node's thread and is only used on the
// connection's.
class PopGroupState {
 public:
  PopGroupState(Connection& connection, std::shared_ptr<RequestGroup> group,
                std::shared_ptr<PopGroup> pops)
      : connection_(connection), group_(std::move(group)), pops_(std::move(pops)) {}

  Transaction& requests() const { return *group_->transaction; }
  void set_waiting(Waiting waiting) { waiting_ = std::move(waiting); }

  void interrupt(const Interruption& how) {
    if (interruption_) return;
    interruption_ = how;
    waiting_.stop();
  }

  // After the reply, or instead of it.
  void end() {
    if (!std::exchange(is_over_, true)) waiting_.cancel();
  }

  void write_reply(const Result<bool>& served, Reply& reply) {
    if (is_over_) return;
    if (!served.ok() && served.status().perhaps_applied()) return fail_all(served.status(), reply);
    const bool has_popped = served.ok() && *served && pops_->has_popped();
    const std::string denial = connection_.login().lost_rights(requests());
    if (has_popped && denial.empty()) {
      is_over_ = true;
      if (!pops_->has_lasting_effect()) connection_.deliver_popped(waiting_);
      group_->replies = pops_->replies(connection_.client().version);
      return reply.raw(group_->replies.front());
    }
    if (has_popped && pops_->has_lasting_effect()) {
      return fail_all(
          Status::unknown_outcome("the command was applied, but its reply is withheld: " + denial),
          reply);
    }
    end();
    while (requests().commands.size() > 1) requests().commands.pop_back();
    if (const std::string why = connection_.login().lost_rights(requests()); !why.empty()) {
      return reply.error(why);
    }
    if (interruption_ && interruption_->is_leaving) return connection_.close_after_reply();
    // The denial of a follower does not concern the first request.
    if (interruption_ && (denial.empty() || interruption_->error != denial)) {
      return interruption_->error.empty() ? reply.null_array() : reply.error(interruption_->error);
    }
    group_->restarts = true;
  }

 private:
  void fail_all(const Status& why, Reply& reply) {
    group_->error = error_line(why);
    reply.error(group_->error);
  }

  Connection& connection_;  // exists when its reply is written
  const std::shared_ptr<RequestGroup> group_;
  const std::shared_ptr<PopGroup> pops_;
  Waiting waiting_{nullptr};
  std::optional<Interruption> interruption_;
  bool is_over_ = false;
};

}  // namespace

// Other clients are ahead in the queue of a key that is not offered.
Batch PopGroup::take(const Moment&, std::span<const std::string_view> keys) {
  return is_late_ || keys.size() < options_.keys.size() ? Batch() : batch_;
}

bool PopGroup::accept(BatchResult result) {
  answers_ = std::move(result.answers);
  return true;
}

void pop_together(ControlCall& call, std::shared_ptr<RequestGroup> group,
                  const std::shared_ptr<PopGroup>& pops) {
  const auto state = std::make_shared<PopGroupState>(call.connection(), std::move(group), pops);
  state->set_waiting(wait_for_keys(call.node().table(call.table), pops, pops->options(),
                                   [state, finish = call.later()](Result<bool> served) {
                                     finish([state, result = std::move(served)](Reply& to) {
                                       state->write_reply(result, to);
                                     });
                                   }));
  call.connection().pipeline().block(std::make_unique<BlockedCommand>(BlockedCommand::Handlers{
      .cancel = [state] { state->end(); },
      .interrupt = [state](const Interruption& how) { state->interrupt(how); },
      .request = &state->requests(),
      .finish_without_waiting = [] { return true; },
      .has_waited = [] { return false; }}));
}

}  // namespace ram::resp
