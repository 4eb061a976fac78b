// How a pipeline gets memory for its large requests and replies, and repeats what lacked it.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/expected_reply.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"

namespace ram::resp {

// ---- requests ----

Verdict Pipeline::ask_for_request(size_t more) {
  const Verdict verdict = connection_.ask_for_memory(kCopiesOfRequest * more);
  // It cannot run any more, so its other commands need not wait too.
  if (verdict == Verdict::kRefused && client_.in_multi()) client_.transaction->abandon();
  return verdict;
}

// Only a connection's oldest request waits in the line. A later one waits for the earlier ones.
Verdict Pipeline::admit(size_t bytes) {
  const size_t more = bytes - std::min(bytes, admitted_);
  if (more == 0) return Verdict::kGranted;
  if (charged_ + admitted_ + more > front_.memory().window()) {
    if (!queue_.empty()) return Verdict::kWaits;
    if (bytes > kSmallItemBytes) {
      const Verdict verdict = ask_for_request(more);
      if (verdict != Verdict::kGranted) return verdict;
    }
  }
  admitted_ = bytes;
  return Verdict::kGranted;
}

[[gnu::noinline]] bool Pipeline::may_receive(size_t bytes) {
  if (bytes > admitted_) {
    // A client that has announced much, and sent little, must not hold up the line.
    const size_t wanted = std::max(bytes + kWindowBytesMin, admitted_ + admitted_ / 2);
    if (unparsed_bytes() <= std::max(admitted_, kSmallItemBytes) &&
        charged_ + wanted > front_.memory().window()) {
      return true;
    }
    connection_.grant()->set_writes(true);  // as nearly all large requests do
    const Verdict verdict = admit(wanted);
    if (verdict == Verdict::kWaits) return false;
    if (verdict == Verdict::kRefused && parser_.abandon(unparsed())) {
      admitted_ = 0;
      front_.again(connection_);
      return false;
    }
  }
  input_.expect(parsed_ + parser_.size_at_least());  // so that it is read in place
  return true;
}

[[gnu::noinline]] Verdict Pipeline::admit_request(const Command& command, Words words) {
  if (!burst_.is_on_time()) {
    const Verdict verdict = admit_to_burst(command);
    if (verdict != Verdict::kGranted) return verdict;
  }
  const Transaction* const transaction = client_.transaction.get();
  const bool is_queued = client_.in_multi() && !command.has(kUnqueued);
  if (is_queued && transaction->queued_bytes() > kSmallItemBytes) {
    // The transaction is one large request, however small its parts are.
    const size_t more = parser_.size() - std::min(parser_.size(), admitted_);
    if (kCopiesOfRequest * transaction->queued_bytes() > front_.memory().window()) {
      if (!queue_.empty()) return Verdict::kWaits;
      const Verdict verdict = ask_for_request(more);
      if (verdict != Verdict::kGranted) return verdict;
    }
  }
  size_t reply_bytes = 0;
  if (!is_queued && !front_.memory().is_ample()) {
    if (command.is<Exec>() && transaction != nullptr) {
      const ExpectedReplies expected = expected_replies(front_.node(), *transaction);
      reply_bytes = expected.bytes;
      if (expected.has_pop) connection_.note_pop();
    } else if (may_return_values(command, words)) {
      reply_bytes = expected_reply_bytes(front_.node().moment(), client_.table, command, words);
      if (command.has(kWrite)) connection_.note_pop();
    }
  }
  if (reply_bytes == 0 && parser_.size() <= kSmallItemBytes) return Verdict::kGranted;
  return admit(parser_.size() + std::min(reply_bytes, front_.options().reply_bytes_max));
}

bool Pipeline::has_unfinished_request() const {
  if (!queue_.empty()) return false;
  return (client_.transaction != nullptr &&
          client_.transaction->queued_bytes() > kSmallItemBytes) ||
         is_receiving();
}

bool Pipeline::is_receiving() const {
  return unparsed_bytes() > kWindowBytesMin && !held_ && !stalled_;
}

bool Pipeline::is_receiving_inline() const {
  return queue_.empty() && is_receiving() && parser_.is_inline();
}

void Pipeline::keep_only_received() {
  if (!held_) admitted_ = std::min(admitted_, unparsed_bytes());
}

bool Pipeline::abandon_request() {
  if (!has_unfinished_request()) return false;
  const bool has_transaction =
      client_.transaction != nullptr && client_.transaction->queued_bytes() > 0;
  if (has_transaction) client_.transaction->abandon();
  if (!is_receiving() || !parser_.abandon(unparsed())) return has_transaction;
  admitted_ = 0;
  return true;
}

// What it finds when it wakes has nothing to do with what was there before.
void Pipeline::drop_estimate_if_blocked() {
  if (blocked_ == nullptr || charged_ <= kSmallItemBytes || !blocked_->has_waited()) return;
  charged_ -= std::exchange(queue_.front().charge, 0);
}

void Pipeline::charge_last(size_t request_bytes) {
  queue_.back().charge += static_cast<uint32_t>(kCopiesOfRequest * request_bytes);
  charged_ += kCopiesOfRequest * request_bytes;
}

// ---- watched keys ----

// A key is in the transaction, among the absent keys, and later in the conditions of the commit.
size_t Pipeline::watched_bytes() const {
  if (slow_ != nullptr && queue_[0].command->has(kGuardsExec)) return watched_after_;
  return client_.transaction != nullptr ? kCopiesOfRequest * client_.transaction->watch_bytes : 0;
}

[[gnu::noinline]] bool Pipeline::park_watch(const Queued& watch) {
  size_t more = 0;
  for (const std::string_view key : words_of(watch).subspan(1)) {
    more += kCopiesOfRequest * Transaction::bytes_of_watch(client_.table, key);
  }
  watched_after_ = watched_bytes() + more;
  return connection_.try_park(more);
}

// ---- reads ----

size_t Pipeline::hold_paused_read(size_t reply_bytes) {
  slow_->meter.count();
  const size_t measured = std::max(reply_bytes, slow_->meter.bytes());
  const size_t unmeasured = connection_.grant()->unmeasured_bytes();
  if (unmeasured > 0) {
    connection_.count_memory();  // ends the turn of its previous read
    if (!connection_.grant()->cover(unmeasured, /*may_overdraw=*/true)) return unmeasured;
    connection_.keep_unmeasured_grant();
  }
  const size_t bytes = std::max(measured, unmeasured);
  if (bytes <= kSmallItemBytes) return 0;
  if (!connection_.may_keep_reply(slow_->progress.pieces)) return 2 * measured;
  slow_->meter.count();  // the last piece may have been trimmed
  return connection_.grant()->check_ceiling(bytes, /*coming=*/0);
}

// It keeps neither its pieces nor its snapshot meanwhile.
bool Pipeline::repeat_read_later(size_t bytes) {
  slow_.reset();
  if (connection_.wait_for_memory(bytes) == Verdict::kWaits) return false;
  expects_long_read_ = false;
  return reply([bytes](Reply& to) {
    to.error(no_memory_error(bytes));
    return true;
  });
}

// ---- scripts that lacked memory ----

void Pipeline::defer_scripts(std::shared_ptr<const Transaction> scripts, size_t answered,
                             size_t bytes_wanted) {
  if (answered == 0) postpone_answer();
  if (deferred_scripts_ == nullptr) {
    deferred_scripts_ = std::make_unique<DeferredScripts>(DeferredScripts{std::move(scripts), 0});
  }
  deferred_scripts_->next += answered;
  deferred_scripts_->is_running = false;
  // Behind others, it may have been refused only for their replies.
  deferred_scripts_->bytes_wanted = answered == 0 ? bytes_wanted : 0;
}

// The rest runs one by one, so each reply can leave before the next script starts. Returns true
// when all have their replies.
bool Pipeline::resume_scripts(Queued& queued) {
  DeferredScripts& rest = *deferred_scripts_;
  if (std::exchange(rest.is_running, false)) ++rest.next;
  for (; rest.next < rest.scripts->commands.size(); ++rest.next) {
    if (connection_.is_output_full()) {
      if (!output_.tail().empty()) front_.again(connection_);
      return false;
    }
    const Deferred& next = rest.scripts->commands[rest.next];
    const Verdict verdict = burst_.is_stopped() || is_stopped_by_outage()
                                ? Verdict::kRefused
                                : connection_.ask_for_run(rest.bytes_wanted);
    if (verdict == Verdict::kWaits) return false;
    const size_t wanted = std::exchange(rest.bytes_wanted, 0);
    auto alone = std::make_shared<Transaction>();
    alone->table = next.table();
    RAM_CHECK(alone->add(next.command(), next.words()));
    const std::string error =
        verdict == Verdict::kRefused
            ? std::string(is_stopped_by_outage() ? refusal() : no_memory_error(wanted))
            : connection_.login().lost_rights(*alone);
    if (error.empty()) {
      front_.calls().release(
          std::exchange(queued.call, front_.calls().begin_call(connection_.caller())));
      rest.is_running = true;
      submit_job(
          front_, connection_, context(front_.key_events()),
          {.transaction = std::move(alone), .call = queued.call, .is_tracked = queued.is_tracked});
      return false;
    }
    reply([&error](Reply& to) {
      to.error(error);
      return true;
    });
  }
  deferred_scripts_.reset();
  return true;
}

}  // namespace ram::resp
