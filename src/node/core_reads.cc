// What readers of this node must wait for, and those that wait (docs/internals/read-leases.md R2,
// R8.1).

#include <algorithm>
#include <utility>

#include "base/reason.h"
#include "consensus/entry_log.h"
#include "node/node_core.h"

namespace ram::node {

void NodeCore::fence(Instant now, Instant deadline, Trust trust, FenceDone done) {
  if (const Status status = refusal_of_operators(now); !status.ok()) {
    return reads_.refuse(status, done);
  }
  // No read may follow before the raise. But an operator's login needs the current users.
  if (node_.awaits_raise()) [[unlikely]] {
    done = [this, done = std::move(done)](const Status& status) {
      const bool is_early = status.ok() && node_.awaits_raise();
      done(is_early ? with_reason(Reason::kAwaitsRaise, no_raise()) : status);
    };
  }
  node_.wake();
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  reads_.ask(deadline, trust == Trust::kQuorum, std::move(done));
}

void NodeCore::wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done) {
  if (const Status status = refusal(now); !status.ok()) return reads_.refuse(status, done);
  index = std::min(index, std::max(node_.replica().last(), node_.replica().log().offset()));
  if (index > node_.applied()) {
    node_.wake();
    next_call_deadline_ = std::min(next_call_deadline_, deadline);
  }
  reads_.wait(index, node_.applied(), deadline, std::move(done));
}

// The log's entries from `from` on are new.
void NodeCore::on_log_changed(LogIndex from) {
  failover_.on_log_changed(from);
  if (from <= touched_.last()) {
    forget_above(from.previous());
    own_.doubt();  // ours may have been among what was there
  }
  if (node_.leases().times().on) {
    touched_.note(node_.replica().log(), from, node_.slot().current());
  } else {
    touched_.pass_over(node_.replica().log());
  }
}

// What was in the log above `last` is not any more.
void NodeCore::forget_above(LogIndex last) {
  touched_.forget_above(last);
  reads_.forget_above(last);
}

void NodeCore::turn_fences(Instant now) {
  FenceAsker& asker = reads_.asker();
  if (node_.no_quorum(now)) reads_.fail_all(no_majority());
  while (node_.leader()) {
    const auto asked = asker.ask(now);
    if (!asked) break;
    if (node_.leads()) {
      leadership_.rounds.add({node_.id(), asked->nonce, asked->quorum});
    } else {
      node_.peers().post_to(node_.leader(), FenceRequest{asked->nonce, asked->quorum});
    }
  }
  if (node_.leads() && node_.replica().barrier_committed()) {
    const LogIndex index = std::max(node_.stable(), node_.replica().barrier());
    const auto answer = [&](const FenceRounds::Question& question, LogIndex at) {
      if (!question.nonce) {
        membership_.tell_removed(question.asker);
      } else if (question.asker == node_.id()) {
        asker.on_answer(question.nonce, at);
      } else {
        node_.peers().post_to(question.asker, FenceAnswer{question.nonce, at});
      }
    };
    leadership_.rounds.answer_pairs(node_.replica().latest(), node_.id(), index, answer);
    if (leadership_.rounds.has_waiting() && node_.leases().ready(now)) {
      leadership_.rounds.answer_at_once(index, answer);
    }
    if (leadership_.rounds.may_begin()) leadership_.rounds.begin(index);
    leadership_.rounds.answer(node_.replica().latest(), node_.id(), answer);
  }
  if (node_.options().count_downtime && may_have_missed_downtime()) return;
  asker.on_applied(node_.applied());
}

}  // namespace ram::node
