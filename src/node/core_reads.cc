// What readers of this node must wait for, and those that wait (docs/internals/read-leases.md R2,
// R8.1).

#include <algorithm>
#include <optional>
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
  note_stamps(from);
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
  if (node_.freshness().is_barrier_due(now)) add_idle_barrier(now);
  send_questions(now);
  if (node_.leads() && node_.replica().barrier_committed()) answer_questions(now);
  if (may_have_missed_downtime()) return;
  asker.on_applied(node_.applied());
}

// Keeps `age_ms` and `complete_until` current. A question counts as a sign of life, so a node that
// does not hear its leader must not go on asking.
void NodeCore::add_idle_barrier(Instant now) {
  if (!node_.follows_log(now) || membership_.departure().begun() || !refusal(now).ok()) return;
  if (!node_.clock_trusted() || node_.silence(now) >= node_.timeouts().missed_heartbeats) return;
  const Instant deadline = now + node_.timeouts().silence;
  next_call_deadline_ = std::min(next_call_deadline_, deadline);
  node_.freshness().postpone_barrier(now);
  reads_.asker().add(deadline, /*quorum=*/false, [](const Status&) {});
}

void NodeCore::send_questions(Instant now) {
  FenceAsker& asker = reads_.asker();
  while (node_.leader() && !asker.idle()) {
    const bool is_frequent = asker.asks_frequently(now, node_.timeouts().link_stall);
    const auto asked = asker.ask(now);
    if (!asked) break;
    node_.freshness().postpone_barrier(now);
    if (node_.leads()) {
      leadership_.rounds.add({node_.id(), asked->nonce, asked->quorum});
    } else {
      node_.peers().post_to(node_.leader(), FenceRequest{asked->nonce, asked->quorum},
                            is_frequent ? Peers::Via::kQuestion : Peers::Via::kOwnLink);
    }
  }
}

// What a read barrier must wait for. Requires: this node leads, and its first entry is committed.
LogIndex NodeCore::read_index() const {
  return std::max(node_.stable(), node_.replica().barrier());
}

void NodeCore::answer_questions(Instant now) {
  FenceRounds& rounds = leadership_.rounds;
  const LogIndex index = read_index();
  const auto answer = [this](const FenceRounds::Question& question, LogIndex at) {
    if (!question.nonce) {
      membership_.tell_removed(question.asker);
    } else if (question.asker == node_.id()) {
      take_answer(question.nonce, at);
    } else {
      node_.peers().post_to(question.asker, FenceAnswer{question.nonce, at}, Peers::Via::kAnswer);
      outbox_.on_barrier(question.asker, at);
    }
  };
  rounds.answer_pairs(node_.replica().latest(), node_.id(), index, answer);
  if (rounds.has_waiting() && node_.leases().ready(now)) rounds.answer_at_once(index, answer);
  if (rounds.may_begin()) rounds.begin(now, index);
  rounds.answer(node_.replica().latest(), node_.id(), answer);
  rounds.review_voters(now, node_.replica().latest());
}

void NodeCore::take_answer(Nonce nonce, LogIndex index) {
  const std::optional<Instant> asked = reads_.asker().on_answer(nonce, index);
  if (asked && node_.clock_trusted()) node_.freshness().on_barrier(*asked, index, node_.applied());
}

// Concurrent reads are left to turn(), where they share a question. So is a read that a leader can
// answer without a round.
bool NodeCore::can_ask_only(Instant now) const {
  if (!can_send_only(now) || !node_.leader() || !reads_.asker().idle()) return false;
  if (!node_.leads()) return true;
  return node_.replica().barrier_committed() && node_.replica().latest().voters() > 1 &&
         now >= node_.leases().lease_end();
}

// The steps of turn() that a new read barrier needs, as in send_only().
void NodeCore::ask_only(Instant now) {
  node_.begin_pass();
  send_questions(now);
  if (!node_.leads()) return;
  turn_leases(now);  // pings carry leases, which must be as of `now`
  if (leadership_.rounds.may_begin()) leadership_.rounds.begin(now, read_index());
  send_messages(now);
  node_.wake_if(node_.applied() < node_.stable());
}

}  // namespace ram::node
