// The private half of Replica: it passes messages to the engine, and does what each step asks for.
// replica.cc has the events and the questions.
#include <algorithm>

#include "base/check.h"
#include "consensus/configuration_codec.h"
#include "consensus/install_notice.h"
#include "consensus/replica.h"

namespace ram::consensus {

void Replica::begin(Instant at) {
  RAM_CHECK(!started_);
  started_ = true;
  start_ = now_ = leader_heard_ = at;
  turn_.start(at);
  configuration_moved_ = true;
}

EngineTime Replica::tick(Instant at) {
  RAM_CHECK(started_);
  if (at - now_ > options_.own_pause) start_ += at - now_ - options_.own_pause;
  turn_.on_gap(at, at - now_);
  now_ = std::max(now_, at);
  time_ = static_cast<EngineTime>(
              std::chrono::floor<std::chrono::milliseconds>(now_ - start_).count()) +
          1;
  return time_;
}

Term Replica::term_at(LogIndex index) const {
  if (log_.has(index)) return log_.at(index).term;
  if (installing_ && installing_->token.index == index) return installing_->token.term;
  return own_token_.index == index ? own_token_.term : Term();
}

// ---- messages in ----

Situation Replica::situation(NodeId sender) const {
  const EntryId last_shared{base(), term_at(base())};
  return {.id = id_,
          .term = engine_.term(),
          .state = engine_.state(),
          .pre_voting = engine_.pre_voting(),
          .votes = engine_.is_voter(),
          .installing = installing_.has_value(),
          .base = last_shared.index,
          .base_term = last_shared.term,
          .committed = applied_.index > last_shared.index ? applied_ : last_shared,
          .verified = verified_,
          .leader = is_leader() ? id_ : leader_,
          .leader_silent = turn_.is_enabled() ? turn_.is_leader_silent(now_)
                                              : now_ - leader_heard_ >= options_.election_timeout,
          .sender_match = engine_.match(sender),
          .log = log_,
          .latest = latest_};
}

void Replica::pass(NodeId from, AppendEntries& m, const Verdict&) {
  if (disk_) disk_->trim_to_room(m, log_);
  Safeguards::Cutter cutter(safeguards_, m, base());
  while (std::optional<AppendPiece> piece = cutter.next()) {
    const LogIndex pending = engine_.pending_change();
    // While a state is being installed the change is gone with the log, and the piece is ignored.
    if (log_.has(pending) &&
        safeguards_.implies_committed(pending, *piece, term_at(piece->previous))) {
      commit_change(pending);
    }

    const size_t count = piece->entries.size();
    const Term stated = count > 0 ? piece->entries.back().term : piece->previous_term;
    EngineStep& step = engine_.append(time_, from, *piece);
    const bool over = step.refused || step.rejected;
    hear_leader(from, m.term);
    take(step, piece->entries);
    verify(m.term, piece->previous + count, stated);
    settle();
    if (over) return;
  }
  if (disk_ && !installing_ && engine_.stored() < verified_) answer_before_sync(from);
}

// F22. The engine may have forgotten the entries of `m`, so it gets a heartbeat from before the
// first entry, which matches any log.
void Replica::answer_below_base(NodeId from, const AppendEntries& m) {
  EngineStep& step = engine_.append(
      time_, from,
      {.term = m.term, .previous = {}, .previous_term = {}, .commit = {}, .entries = {}});
  for (EngineStep::Outgoing& outgoing : step.messages) {
    if (auto* result = std::get_if<AppendEntriesResult>(&outgoing.message)) {
      result->last = std::min(m.previous + m.entries.size(), engine_.stored());
    }
  }
  hear_leader(from, m.term);
  take(step, {});
}

// The engine is silent until the sync. But the leader must hear from its followers to stay the
// leader, and read leases need the verified index, which travels with any message.
void Replica::answer_before_sync(NodeId to) {
  AppendEntriesResult answer = acknowledgement(term_, engine_.stored());
  answer.features |= kFeatureSyncing;
  outbox_.clear();  // the engine's answers to this message, which say no more
  outbox_.emplace_back(to, answer);
}

void Replica::pass(NodeId from, AppendEntriesResult& m, const Verdict& verdict) {
  if (const auto flow = flows_.find(from); flow != flows_.end()) {
    (void)flow->second.was_asked_again();
    if ((m.features & kFeatureInstalled) != 0) flow->second.lose(now_);
  }
  take(engine_.receive(time_, from, m, verdict.as_voter), {});
  const auto flow = flows_.find(from);
  if (flow == flows_.end()) return;
  flow->second.acknowledge(now_, log_, engine_.match(from));
  // The engine answers a refusal by asking again, once; with each heartbeat, whatever happened.
  if (m.rejected && flow->second.was_asked_again()) flow->second.lose(now_);
  flow->second.set_syncing((m.features & kFeatureSyncing) != 0 && m.term == term_);
  if (flow->second.is_syncing()) feed_syncing(from, flow->second);
  pump(from, flow->second);
}

// F12 for a member with a slow disk. The engine stops probing only when the match index rises, and
// until then sends entries only with heartbeats.
void Replica::feed_syncing(NodeId to, Flow& flow) {
  flow.extend_to(std::min(log_.last(), engine_.match(to) + options_.inflight_entries_max));
  pump(to, flow);
}

void Replica::pass(NodeId from, InstallSnapshot& m, const Verdict& verdict) {
  EngineStep& step = engine_.receive(time_, from, m, verdict.as_voter);
  const bool replaced = step.replaced;
  if (replaced) installing_ = Installing{.token = m.token, .term = m.term};
  hear_leader(from, m.term);
  take(step, {});
  if (replaced) machine_.on_install(installing_->token, from);
  verify(m.term, m.token.index, m.token.term);
}

void Replica::pass(NodeId from, RequestVote& m, const Verdict& verdict) {
  // The answer would leave together with the held vote, and depose the winner of that vote.
  if (m.pre_vote && is_election_held()) return;
  if (!m.pre_vote && m.term == term_ && is_in_election()) candidate_wait_.on_rival(from);
  EngineStep& step = engine_.receive(time_, from, m, verdict.as_voter);
  if (m.pre_vote && turn_.is_enabled() && !step.messages.empty()) {
    const auto* answer = std::get_if<RequestVoteResult>(&step.messages.back().message);
    const bool is_shorter =
        std::pair(m.last_term, m.last) < std::pair(term_at(log_.last()), log_.last());
    if (answer != nullptr && answer->granted) {
      turn_.on_pre_vote_granted(now_, from);
    } else if (is_shorter && turn_.is_leader_silent(now_)) {
      turn_.on_shorter_candidate(now_);
    }
  }
  take(step, {});
}

void Replica::pass(NodeId from, RequestVoteResult& m, const Verdict& verdict) {
  if (m.pre_vote && m.granted && turn_.has_yielded()) return;
  if (!m.pre_vote && !m.granted && m.term == term_) candidate_wait_.on_refusal(from);
  if (m.pre_vote && m.granted) {
    return take(engine_.receive_pre_vote(time_, from, m, skipped_terms_), {});
  }
  take(engine_.receive(time_, from, m, verdict.as_voter), {});
}

void Replica::take_turn() {
  // A leadership transfer may have made this node a candidate, or the leader.
  if (engine_.state() != Engine::State::kFollower) return;
  // After a crash notice, the leader may have been heard in this very millisecond.
  start_ -= std::chrono::milliseconds(Engine::kCampaignAfter);
  take(engine_.campaign(tick(now_)), {});
}

void Replica::hear_leader(NodeId from, Term of_term) {
  note_term();
  if (of_term != term_) return;
  leader_ = from;
  leader_heard_ = now_;
  if (refused_.id == from) refused_ = {};
  skipped_terms_ = 0;
  turn_.on_leader_heard(now_, from);
  candidate_wait_.on_leader();
}

// docs/internals/read-leases.md R2, for a message of `of_term` which said that entry `index` has
// term `stated`. An entry below the commit index says nothing about the later ones (F22).
void Replica::verify(Term of_term, LogIndex index, Term stated) {
  if (of_term != term_ || installing_ || !index) return;
  if (index >= commit_ && term_at(index) == stated) verified_ = std::max(verified_, index);
}

// ---- what a step asks for, in the order that the engine relies on ----

void Replica::take(EngineStep& step, std::span<LogEntry> given, LogIndex stored) {
  ++counters_.steps;
  note_term();
  if (disk_) disk_->save_vote(term_, engine_.voted_for());
  if (step.store_from) {
    store(step, given);
    stored = step.store_from;
  }
  if (step.replaced) {
    log_.restart_after(installing_->token.index);
    changes_.clear();
    if (disk_) disk_->on_log_replaced();
  }
  RAM_CHECK(engine_.last() == log_.last());
  verified_ = std::min(verified_, log_.last());  // a leader of this term took back what it had said
  if (std::exchange(configuration_moved_, false)) {
    latest_ = engine_.latest_configuration();
    committed_ = engine_.committed_configuration();
    ++configuration_changes_;
    flow_limits_.receivers = std::max<size_t>(latest_.servers.size(), 2) - 1;
    std::erase_if(flows_, [&](const auto& flow) { return latest_.find(flow.first) == nullptr; });
  }
  for (EngineStep::Outgoing& outgoing : step.messages) post(outgoing);
  const bool commit_moved = step.commit_moved;
  if (stored) machine_.on_log_changed(stored);
  if (commit_moved) note_commit();
}

void Replica::store(const EngineStep& step, std::span<LogEntry> given) {
  const LogIndex from = step.store_from;
  if (from <= log_.last()) {
    log_.truncate_from(from);
    for (; !changes_.empty() && changes_.back() >= from; changes_.pop_back()) {
      configuration_moved_ = true;
    }
  }
  RAM_CHECK(from == log_.last().next());
  if (step.store_barrier) {
    log_.push({term_, EntryKind::kBarrier, {}});
    if (disk_) disk_->append(from, std::span(&log_.at(from), 1));
  } else {
    if (disk_) disk_->append(from, given.subspan(step.store_first, step.store_count));
    for (LogEntry& entry : given.subspan(step.store_first, step.store_count)) {
      if (entry.kind == EntryKind::kChange) {
        changes_.push_back(log_.last().next());
        configuration_moved_ = true;
      }
      log_.push(std::move(entry));
    }
  }
  // F14: the engine counts the entries of its log in 32 bits.
  RAM_CHECK(log_.size() < options_.log_entries_bound);
  if (is_leader() && !barrier_) barrier_ = from;
}

void Replica::post(EngineStep::Outgoing& outgoing) {
  if (const auto* append = std::get_if<AppendEntries>(&outgoing.message)) {
    post_append(outgoing.to, *append, outgoing.entries);
    return;
  }
  if (auto* install = std::get_if<InstallSnapshot>(&outgoing.message)) {
    RAM_CHECK(install->token.index == own_token_.index);
    install->token = own_token_;
    flows_.erase(outgoing.to);
  }
  outbox_.emplace_back(outgoing.to, std::move(outgoing.message));
}

// The engine asks by number of entries alone: bytes are bounded here, and messages cut.
void Replica::post_append(NodeId to, const AppendEntries& head, size_t count) {
  Flow& flow = flows_[to];
  flow.want(now_, log_, flow_limits_, head.previous, count, engine_.match(to),
            [&] { return transport_.is_in_transit(now_, to); });
  const size_t mark = outbox_.size();
  const bool due = flow.beat_due(now_, flow_limits_);
  if (count == 0 || (flow.heavy() && due)) {
    post_heartbeat(to, flow, head.previous, head.previous_term);
  }
  pump(to, flow);
  // Whatever keeps the entries back: the engine believes that it was heard.
  if (outbox_.size() == mark && due) post_heartbeat(to, flow, head.previous, head.previous_term);
}

void Replica::post_heartbeat(NodeId to, Flow& flow, LogIndex previous, Term previous_term) {
  const LogIndex match = engine_.match(to);
  const auto is_in_transit = [&] { return transport_.is_in_transit(now_, to); };
  if (match && term_at(match) && flow.outruns(log_, previous, is_in_transit)) {
    previous = match;
    previous_term = term_at(match);
  }
  flow.on_beat(now_);
  outbox_.emplace_back(to, AppendEntries{.term = term_,
                                         .previous = previous,
                                         .previous_term = previous_term,
                                         .commit = engine_.commit(),
                                         .entries = {}});
}

void Replica::pump(NodeId to, Flow& flow) {
  // Where the term before is forgotten, the engine will send a token.
  while (!flow.sent() || term_at(flow.sent())) {
    const std::optional<Flow::Slice> slice = flow.take(log_, flow_limits_);
    if (!slice) return;
    AppendEntries part{.term = term_,
                       .previous = slice->previous,
                       .previous_term = term_at(slice->previous),
                       .commit = engine_.commit(),
                       .entries = {}};
    part.entries.reserve(slice->count);
    for (LogIndex index = slice->previous; part.entries.size() < slice->count;) {
      part.entries.push_back(log_.at(++index));
    }
    outbox_.emplace_back(to, std::move(part));
  }
}

void Replica::note_term() {
  if (term_ != engine_.term()) {
    term_ = engine_.term();
    verified_ = LogIndex();
    leader_ = NodeId();
    if (term_ > refused_.term) refused_ = {};
    skipped_terms_ = 0;
    turn_.end();
    flows_.clear();
    if (is_in_election()) candidate_wait_.on_election(time_);
  }
  if (is_leader()) {
    candidate_wait_.on_leader();
  } else {
    barrier_ = LogIndex();
    flows_.clear();
  }
  // A sole voter leads the term in which it was founded: entry 1 is of it.
  if (is_leader() && !barrier_ && log_.size() > 0 && log_.at(log_.last()).term == term_) {
    barrier_ = log_.last();
    while (log_.has(barrier_.previous()) && log_.at(barrier_.previous()).term == term_) {
      barrier_ = barrier_.previous();
    }
  }
}

void Replica::note_commit() {
  const LogIndex before = commit_;
  commit_ = safeguards_.commit(before, engine_.commit(), engine_.installing());
  if (commit_ == before) return;
  // What the token covers is in hand: no news.
  if (commit_ > own_token_.index) machine_.on_committed(commit_);
}

// ---- entries of our own ----

LogIndex Replica::append_own(EntryKind kind, SharedBytes payload) {
  LogEntry entry{engine_.term(), kind, std::move(payload)};
  const size_t mark = outbox_.size();
  EngineStep& step = engine_.submit(time_, entry);
  RAM_CHECK(!step.refused);
  take(step, std::span(&entry, 1));
  kick(log_.last(), mark);
  return log_.last();
}

// F12: who has all but the entry at `index`, and was sent nothing since `mark` of the outbox, gets
// it. The engine would let it wait for the next heartbeat, having heard nothing from it for a
// while.
void Replica::kick(LogIndex index, size_t mark) {
  const Term previous_term = term_at(index.previous());
  if (!previous_term) return;
  const size_t end = outbox_.size();
  for (const Server& server : latest_.servers) {
    if (server.id == id_) continue;
    bool sent = false;
    for (size_t i = mark; i < end && !sent; ++i) sent = outbox_[i].first == server.id;
    if (sent) continue;
    if (!safeguards_.wants_kick(engine_.match(server.id), index)) {
      const auto flow = flows_.find(server.id);
      if (flow != flows_.end() && flow->second.is_syncing()) feed_syncing(server.id, flow->second);
      continue;
    }
    post_append(server.id,
                {.term = term_,
                 .previous = index.previous(),
                 .previous_term = previous_term,
                 .commit = engine_.commit(),
                 .entries = {}},
                1);
  }
}

void Replica::persist() {
  LogIndex last = log_.last();
  if (disk_) last = std::min(last, disk_->synced());
  if (installing_ || engine_.stored() >= last) return;
  take(engine_.persisted(time_, last), {});
}

void Replica::commit_change(LogIndex index) {
  const std::optional<Configuration> configuration =
      decode_configuration(log_.at(index).payload.view());
  RAM_CHECK(configuration);
  before_last_change_ = {engine_.committed_change(), engine_.committed_configuration()};
  configuration_moved_ = true;
  take(engine_.committed(time_, index, *configuration), {});
}

// What a step brings about before anything else may come in.
void Replica::settle() {
  while (!changes_.empty() && changes_.front() <= commit_) {
    const LogIndex index = changes_.front();
    changes_.pop_front();
    commit_change(index);
  }
  if (is_leader() && safeguards_.wants_barrier(static_cast<bool>(barrier_))) {
    append_own(EntryKind::kBarrier, {});
  }
  // A follower's answer is its effect. A leader counts itself once per pass, in flush().
  if (!is_leader()) persist();
}

void Replica::finish() {
  settle();
  if (disk_) disk_->hold_or_release(outbox_);
  for (auto& [to, message] : outbox_) {
    safeguards_.outbound(message, term_);
    transport_.send(to, std::move(message));
  }
  outbox_.clear();
}

void Replica::check_invariants() const {
  RAM_CHECK(engine_.last() == log_.last());
  RAM_CHECK(engine_.installing() == installing_.has_value());
  RAM_CHECK(engine_.stored() <= log_.last());
  RAM_CHECK(term_ == engine_.term());
  RAM_CHECK(term_at(last()) <= term_);
  RAM_CHECK(synced_index() <= (installing_ ? LogIndex() : last()));
  RAM_CHECK(outbox_.empty());
  RAM_CHECK(log_.offset() <=
            std::max(own_token_.index, installing_ ? installing_->token.index : LogIndex()));
  RAM_CHECK(installing_ || commit_ <= log_.last());
  RAM_CHECK(installing_ || commit_ >= own_token_.index);
  RAM_CHECK(installing_ || verified_ <= log_.last());
  RAM_CHECK(!installing_ || engine_.state() == Engine::State::kFollower);
  RAM_CHECK(latest_ == engine_.latest_configuration());
  RAM_CHECK(committed_ == engine_.committed_configuration());
  RAM_CHECK(changes_.empty() || (changes_.front() > commit_ && changes_.back() <= log_.last()));
  RAM_CHECK(flows_.empty() || is_leader());
  RAM_CHECK(static_cast<bool>(barrier_) == is_leader());
  // The barrier may have been forgotten with the rest of the log.
  RAM_CHECK(!log_.has(barrier_) || term_at(barrier_) == term_);
}

}  // namespace ram::consensus
