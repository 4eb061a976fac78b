// Plain writes that skip the read barrier at a node without a lease.
//
// Two checks would make such a write wait for a barrier before its commit. The commit does both:
//
// - The user's rights. The write is checked against the user that this node knows, and carries a
//   guard: the condition that the user's row is unchanged. If the guard fails, this node has the
//   new row. The write is then refused, or sent again without a guard.
// - The client's invalidations (tracking_barrier.h). When the write has its result, this node has
//   every earlier change, and sends those invalidations ahead of the reply.
//
// A request that is refused has no commit, so it still takes the barrier. While guarded writes are
// queued, later writes carry the same guard or wait. So none overtakes a write that is sent again.
#include <string>
#include <string_view>
#include <utility>

#include "access/users.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/expected_reply.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"
#include "resp/session/tracking_barrier.h"

namespace ram::resp {
namespace {

// A guard must not push a request over a limit of the log. Beside a longer one, a barrier is cheap.
constexpr size_t kUnconfirmedBytesMax = size_t{1} << 20;

constexpr std::string_view kUserHasChanged =
    "TRYAGAIN this user was changed while the command was in flight; it was not applied. Send it "
    "again";

bool has_failed_condition(const Result<BatchResult>& result) {
  return result.ok() && result->outcome == Outcome::kConditionFailed;
}

// Whether the write has failed for a reason that a barrier would meet too, after a second timeout.
bool lacks_quorum(const Status& failure) {
  return failure.perhaps_applied() || failure.code() == Code::kUnavailable;
}

}  // namespace

// ---- requests ----

bool Pipeline::dispatch_unconfirmed() {
  const Words words = request();
  const Command* const command = words.empty() ? nullptr : find_command(words);
  if (command == nullptr || !command->is<WriteHandler>() || !arity_fits(*command, words) ||
      (command->blocks != nullptr && command->blocks(words)) || client_.in_multi() ||
      parser_.size() > kUnconfirmedBytesMax) {
    return false;
  }
  // A request that will be refused must take no memory grant, and count as no use.
  if (!connection_.login().seems_to_allow(*command, words)) return false;
  must_commit_ = true;
  const bool is_sent = dispatch();
  must_commit_ = false;
  return is_sent;
}

bool Pipeline::send_unconfirmed(const Command& command, Words words, bool needs_guard) {
  const bool solo = command.has(kSolo);
  if ((solo && !queue_.empty()) || must_wait(command, words) || !has_room()) return false;
  Batch& batch = front_.calls().spare_batch();
  if (needs_guard) {
    Login& login = connection_.login();
    if (!login.seems_to_allow(command, words)) return false;
    const CachedUser& user = login.claimed();
    if (user.revision == UINT64_MAX) return false;  // as in find_user_row()
    if (open_guards_ > 0 && user.revision != guarded_revision_) return false;
    guarded_revision_ = user.revision;
    if (user.revision == 0) {
      batch.if_absent(access::kUsersTable, user.name);
    } else {
      batch.if_revision(access::kUsersTable, user.name, user.revision);
    }
  }
  if (queue_.empty()) list_growth_ = 0;
  const AnswerWriter writer = encode_write(command, words, batch);
  if (writer == nullptr) return false;
  const bool owes_copy = batch.steps() > 0 && front_.memory().is_ample();  // see dispatch_write()
  enqueue({.command = &command,
           .kind = Kind::kWrite,
           .exclusive = solo,
           .words = static_cast<uint32_t>(words.size()),
           .call = connection_.commit(batch, parser_.size()),
           .is_unconfirmed = true,
           .guard = needs_guard ? Guard::kOpen : Guard::kNone,
           .fence = 0,
           .answer = writer,
           .begin = parsed_},
          words);
  if (needs_guard) ++open_guards_;
  if (owes_copy) {
    charge_last(expected_reply_bytes(front_.node().moment(), client_.table, command, words));
  }
  return true;
}

AnswerWriter Pipeline::encode_write(const Command& command, Words words, Batch& batch) {
  connection_.owner_for(command);  // creates it for the context
  std::string unused;
  Reply error(unused, client_.version);
  const WriteCall call = run_write(command, context(front_.key_events()), client_.table, words,
                                   batch, error, &list_growth_);
  if (!call.needs_attempt && call.answer != nullptr) return call.answer;
  std::exchange(batch, Batch());
  return nullptr;
}

// ---- replies ----

bool Pipeline::answer_unconfirmed(Queued& write) {
  NodeCalls& calls = front_.calls();
  Login& login = connection_.login();
  if (!calls.is_done(write.call)) return false;
  // A write that has changed something was committed, and its guard has held.
  Status failure;
  if (calls.revision(write.call) == 0 && calls.shared_answer(write.call) == nullptr) {
    const Result<BatchResult>& result = calls.peek_result(write.call);
    if (!result.ok()) failure = result.status();
    if (write.guard == Guard::kOpen && has_failed_condition(result) &&
        login.revision() != guarded_revision_) {
      if (!settle_guards() || !calls.is_done(write.call)) return false;
    }
  }
  if (client_.has_cache && !confirm_cache(write, failure)) return false;

  const auto reject = [this](std::string_view error) {
    return reply([error](Reply& to) {
      to.error(error);
      return true;
    });
  };
  if (write.guard == Guard::kFailed) {
    const Login::Admission admission = login.check(*write.command, words_of(write), reject);
    return admission == Login::Admission::kRefused || reject(kUserHasChanged);
  }
  if (write.guard == Guard::kNone) return answer_write(write);
  Login::Admission admission = Login::Admission::kTaken;
  if (!failure.ok() && !lacks_quorum(failure)) {
    admission = login.admit(*write.command, words_of(write),
                            {.request = write.begin, .received = input_.end()}, reject);
    if (admission == Login::Admission::kUnconfirmed) login.join_barrier(input_.end());
  }
  const bool is_answered = admission == Login::Admission::kRefused ||
                           (admission == Login::Admission::kTaken && answer_write(write));
  if (is_answered) --open_guards_;
  if (failure.ok()) login.on_confirmed();
  return is_answered;
}

// The user has changed, and a condition of the first write has failed. That may also have been its
// own, as in SET NX, if a later write has passed the same guard. Any others have had no effect, nor
// has a write behind them, so they can be sent again in their order.
bool Pipeline::settle_guards() {
  NodeCalls& calls = front_.calls();
  size_t passed = 0;    // the guard has held for the writes before this place in the queue
  size_t in_doubt = 0;  // before this one, a later write may have been applied
  for (size_t i = queue_.size(); i-- > 0 && passed == 0;) {
    if (queue_[i].guard != Guard::kOpen) continue;
    if (!calls.is_done(queue_[i].call)) return false;
    const Result<BatchResult>& result = calls.peek_result(queue_[i].call);
    if (result.ok() && !has_failed_condition(result)) passed = i + 1;
    if (!result.ok() && result.status().perhaps_applied() && in_doubt == 0) in_doubt = i;
  }
  for (size_t i = 0, word = 0; i < queue_.size(); word += queue_[i++].words) {
    Queued& write = queue_[i];
    if (write.guard != Guard::kOpen) continue;
    write.guard = Guard::kNone;
    if (i < passed) connection_.login().on_confirmed();
    if (i < passed || !has_failed_condition(calls.peek_result(write.call))) continue;
    const Words words = words_at(write.begin, {&words_[word], write.words});
    if (i < in_doubt || !send_again(write, words)) write.guard = Guard::kFailed;
  }
  open_guards_ = 0;
  return true;
}

// The failed commit has brought the user up to date.
bool Pipeline::send_again(Queued& write, Words words) {
  if (!connection_.login().seems_to_allow(*write.command, words)) return false;
  Batch& batch = front_.calls().spare_batch();
  const AnswerWriter writer = encode_write(*write.command, words, batch);
  if (writer == nullptr) return false;
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  write.answer = writer;
  front_.calls().release(std::exchange(write.call, connection_.commit(batch, bytes)));
  return true;
}

// Sends the invalidations that must precede the reply. Returns false if it has to wait.
// Requires: the history has been read since the write got its result.
bool Pipeline::confirm_cache(const Queued& write, const Status& failure) {
  Tracking& tracking = front_.tracking();
  if (!failure.ok() && !lacks_quorum(failure) && tracking_barrier_ != nullptr) {
    if (!tracking_barrier_->admits(write.begin + 1, input_.end())) {
      if (tracking_barrier_->needs_barrier()) tracking_barrier_->join_fence();
      return false;
    }
  } else if (!failure.ok() || !tracking.has_history()) {
    tracking.drop_cache(connection_);
  }
  tracking.send_before_write(connection_, front_.calls().revision(write.call));
  return true;
}

}  // namespace ram::resp
