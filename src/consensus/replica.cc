#include "consensus/replica.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/check.h"
#include "consensus/configuration_codec.h"
#include "consensus/install_notice.h"
#include "consensus/message_codec.h"
#include "consensus/saved_state.h"

namespace ram::consensus {
namespace {

uint32_t whole_ms(Duration duration) {
  return static_cast<uint32_t>(
      std::max<int64_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count(), 1));
}

EngineSettings settings_of(const ReplicaOptions& options) {
  return {.election_timeout_ms = whole_ms(options.election_timeout),
          .heartbeat_ms = whole_ms(options.heartbeat),
          .install_timeout_ms = whole_ms(options.install_timeout),
          .inflight_entries_max = static_cast<uint32_t>(options.inflight_entries_max)};
}

// The term that the sender of `message` leads; 0 if others than leaders send such messages.
Term leader_term_of(const Message& message) {
  if (const auto* append = std::get_if<AppendEntries>(&message)) return append->term;
  const auto* install = std::get_if<InstallSnapshot>(&message);
  return install != nullptr ? install->term : Term();
}

}  // namespace

Replica::Replica(NodeId id, ReplicaOptions options, uint32_t seed, Transport& transport,
                 StateMachine& machine)
    : id_(id),
      options_(options),
      engine_(id, settings_of(options), seed),
      flow_limits_{.bytes_max = options.inflight_bytes_max,
                   .entries_max = options.message_entries_max,
                   .message_bytes = options.message_bytes_max,
                   .patience = options.resend_after,
                   .receivers = 1,
                   .beat_every = options.heartbeat_gap_min},
      transport_(transport),
      machine_(machine) {
  RAM_CHECK(id);
  RAM_CHECK(options.inflight_entries_max > 0 && options.message_entries_max > 0);
  RAM_CHECK(options.message_entries_max <= kMessageEntriesMax);
}

// ---- events ----

void Replica::found(Instant now, const Configuration& configuration) {
  begin(now);
  const LogEntry entry{Term(1), EntryKind::kChange, encode(configuration)};
  log_.push(entry);
  take(engine_.found(tick(now), entry), {}, LogIndex(1));
  finish();
}

void Replica::resume(Instant now, const SnapshotToken& token) {
  RAM_CHECK(is_valid(token));
  begin(now);
  own_token_ = token;
  before_last_change_.reset();
  log_.restart_after(token.index);
  take(engine_.resume(tick(now), token), {});
  finish();
}

void Replica::restart(Instant now, SavedState state, Storage* storage, uint64_t random) {
  const LogIndex loaded = state.token.index;
  const LogIndex last = state.log.last();
  RAM_CHECK(is_valid(state.token));
  RAM_CHECK(state.log.offset() <= loaded && loaded <= last);
  begin(now);
  own_token_ = state.token;
  if (storage != nullptr) disk_.emplace(*storage, safeguards_, state.term, state.voted_for, last);

  std::optional<Configuration> newest = state.token.configuration;
  for (LogIndex index = loaded.next(); index <= last; ++index) {
    if (state.log.at(index).kind != EntryKind::kChange) continue;
    newest = decode_configuration(state.log.at(index).payload.view());
    RAM_CHECK(newest);
    // F19: the engine must be told when this change commits.
    changes_.push_back(index);
    ++counters_.guarded[19];
  }
  // The engine takes all changes but the last as committed.
  if (changes_.size() == 2) {
    before_last_change_ = {state.token.configuration_index, state.token.configuration};
  }
  // A snapshot can be saved before the term in which it arrived.
  const Term last_term = last > loaded ? state.log.at(last).term : state.token.term;
  if (state.term < last_term) {
    state.term = last_term;
    state.voted_for = NodeId();
  }
  if (safeguards_.wants_new_term(*newest, id_)) {
    state.term = state.term.next() + safeguards_.terms_to_skip(random);
    state.voted_for = id_;
  }

  EngineStep& step = engine_.restart(tick(now), state);
  log_ = std::move(state.log);
  take(step, {}, last > loaded ? loaded.next() : LogIndex());
  finish();
}

void Replica::attach(Instant now, Storage* storage, LogIndex from) {
  tick(now);
  disk_.reset();
  if (storage == nullptr) return;
  RAM_CHECK(from >= log_.first() && from <= log_.last().next());
  // Messages of this term have left already, so there is no point in holding further ones.
  storage->save_vote(term_, voted_for());
  disk_.emplace(*storage, safeguards_, term_, voted_for(),
                installing_ ? LogIndex() : from.previous());
  for (LogIndex index = from; index <= log_.last(); ++index) {
    disk_->append(index, std::span(&log_.at(index), 1));
  }
}

void Replica::synced(Instant now, Ticket ticket) {
  tick(now);
  if (!disk_) return;
  if (is_election_held()) {
    engine_.restart_election_timer(time_);
    candidate_wait_.on_vote_synced(time_);
  }
  disk_->on_synced(ticket);
  persist();
  finish();
}

void Replica::receive(Instant now, NodeId from, Message message) {
  tick(now);
  if (refused_.id && from == refused_.id && leader_term_of(message) == refused_.term) return;
  const Verdict verdict = safeguards_.inbound(situation(from), from, message);
  switch (verdict.passage) {
    case Verdict::Passage::kDrop:
      break;
    case Verdict::Passage::kAnswer:
      outbox_.emplace_back(from, verdict.answer);
      break;
    case Verdict::Passage::kPass:
      std::visit([&](auto& m) { pass(from, m, verdict); }, message);
      break;
    case Verdict::Passage::kRefuseLeader:
      refused_ = {from, leader_term_of(message)};
      if (leader_ == from) leader_ = NodeId();
      break;
    case Verdict::Passage::kBelowBase:
      answer_below_base(from, std::get<AppendEntries>(message));
      break;
  }
  finish();
}

void Replica::on_time(Instant now) {
  if (is_election_held()) engine_.restart_election_timer(tick(now));
  // An early one makes a leader think ill of followers that had no time to answer.
  if (tick(now) >= engine_deadline()) {
    turn_.end();
    take(engine_.timeout(time_), {});
  } else if (may_take_turn() && turn_.take(now_)) {
    take_turn();
  }
  finish();
}

Instant Replica::next_deadline() const {
  if (!started_) return kNever;
  return std::min(start_ + std::chrono::milliseconds(engine_deadline() - 1),
                  may_take_turn() ? turn_.deadline() : kNever);
}

EngineTime Replica::engine_deadline() const {
  if (!is_in_election()) return engine_.deadline();
  const EngineTime start = engine_.election_timer_start();
  return start +
         candidate_wait_.stretch(engine_.deadline() - start, whole_ms(options_.election_timeout));
}

void Replica::rank_candidates(const FailoverPace& pace, std::vector<NodeId> marked,
                              ElectionTurn::AvoidsLeading avoids_leading) {
  engine_.set_heartbeat(whole_ms(pace.heartbeat));
  flow_limits_.beat_every = pace.heartbeat_gap_min;
  turn_.enable(pace);
  turn_.set_marked(std::move(marked));
  turn_.set_avoids_leading(avoids_leading);
}

void Replica::presume_leader_dead(Instant now) {
  tick(now);
  turn_.on_leader_dead(now_);
}

void Replica::on_entry_bytes(Instant now) {
  tick(now);
  if (engine_.state() != Engine::State::kFollower || !leader_ || installing_) return;
  if (!turn_.on_entry_bytes(now_)) return;
  engine_.restart_election_timer(time_);
  // The leader's heartbeats may be held up. Without any answer, its engine would step down.
  AppendEntriesResult answer = acknowledgement(term_, std::min(verified_, engine_.stored()));
  if (engine_.stored() < verified_) answer.features |= kFeatureSyncing;
  outbox_.emplace_back(leader_, answer);
  finish();
}

void Replica::campaign(Instant now) {
  if (engine_.state() != Engine::State::kFollower && !engine_.pre_voting()) return;
  start_ -= std::chrono::milliseconds(Engine::kCampaignAfter);
  take(engine_.campaign(tick(now)), {});
  finish();
}

void Replica::lost(Instant now, NodeId member, LogIndex kept) {
  tick(now);
  if (const auto flow = flows_.find(member); flow != flows_.end()) {
    flow->second.lose_after(now_, log_, kept);
    pump(member, flow->second);
  }
  finish();
}

void Replica::flush(Instant now) {
  tick(now);
  persist();
  finish();
}

std::optional<LogIndex> Replica::submit(Instant now, SharedBytes record) {
  tick(now);
  if (!may_submit() || !has_room(EntryKind::kRecord, record.size())) return std::nullopt;
  const LogIndex index = append_own(EntryKind::kRecord, std::move(record));
  finish();
  return index;
}

bool Replica::change(Instant now, const Configuration& next) {
  tick(now);
  if (!may_submit() || changing() || !is_valid(next)) return false;
  if (!safeguards_.allows_change(latest_, next, id_, barrier_committed())) return false;
  SharedBytes payload = encode(next);
  if (!has_room(EntryKind::kChange, payload.size())) return false;
  append_own(EntryKind::kChange, std::move(payload));
  finish();
  return true;
}

bool Replica::transfer(Instant now, NodeId to) {
  tick(now);
  const Server* server = latest_.find(to);
  if (!may_submit() || to == id_ || server == nullptr || server->role != Role::kVoter) {
    return false;
  }
  // To one that lags the engine would hand over too early, and hold writes for nothing.
  if (engine_.match(to) != log_.last()) return false;
  EngineStep& step = engine_.transfer(time_, to);
  const bool begun = !step.refused;
  take(step, {});
  finish();
  return begun;
}

void Replica::installed(Instant now) {
  tick(now);
  if (!installing_) return;
  own_token_ = std::move(installing_->token);
  before_last_change_.reset();
  const Term term = installing_->term;
  installing_.reset();
  if (disk_) disk_->on_snapshot_saved(own_token_.index);
  configuration_moved_ = true;
  EngineStep& step = engine_.installed(time_, own_token_);
  for (EngineStep::Outgoing& outgoing : step.messages) {
    if (auto* result = std::get_if<AppendEntriesResult>(&outgoing.message)) {
      result->features |= kFeatureInstalled;
      if (term != term_) result->last = LogIndex();  // F22: this leader has not shown the token
    }
  }
  take(step, {});
  if (term == term_) verified_ = std::max(verified_, own_token_.index);
  finish();
}

void Replica::compact(Instant now, LogIndex applied, size_t trailing) {
  tick(now);
  LogIndex index = std::min({applied, commit_, engine_.commit()});
  if (disk_) index = safeguards_.compactable(index, std::min(disk_->synced(), engine_.stored()));
  // Never for nothing: a follower to which a token is on its way waits the longer, the newer ours
  // gets.
  if (installing_ || !log_.has(index) || index < own_token_.index) return;
  if (index - log_.offset() <= trailing || engine_.committed_change() > index) return;
  if (index == own_token_.index) {
    // F20: the engine must not compact twice in a row at one index. This step forgets nothing.
    if (!log_.has(index.previous())) return;
    SnapshotToken before = own_token_;
    before.index = index.previous();
    before.term = log_.at(before.index).term;
    take(engine_.compacted(time_, before, log_.size()), {});
  }
  own_token_ = {.index = index,
                .term = log_.at(index).term,
                .configuration = committed_,
                .configuration_index = engine_.committed_change()};
  take(engine_.compacted(time_, own_token_, trailing), {});
  log_.forget_up_to(index - trailing);
  finish();
}

// ---- questions ----

bool Replica::is_syncing(NodeId member) const {
  const auto flow = flows_.find(member);
  return flow != flows_.end() && flow->second.is_syncing();
}

LogIndex Replica::verified() const {
  if (installing_) return LogIndex();
  return is_leader() ? log_.last() : verified_;
}
std::optional<Replica::Members> Replica::members_at(LogIndex index) const {
  const auto members_of_change = [this](LogIndex change) {
    std::optional<Configuration> configuration =
        decode_configuration(log_.at(change).payload.view());
    RAM_CHECK(configuration);
    return Members{change, std::move(*configuration)};
  };
  if (const auto next = std::upper_bound(changes_.begin(), changes_.end(), index);
      next != changes_.begin()) {
    return members_of_change(*std::prev(next));
  }
  if (const LogIndex since = committed_configuration_index(); since <= index) {
    return Members{since, committed()};
  }
  if (before_last_change_ && before_last_change_->since <= index) return before_last_change_;
  // After a restart, any number of changes may follow the applied index. The next commit may need a
  // snapshot as of that index, so the caller cannot wait for one.
  if (!disk_ || installing_ || index < own_token_.index) return std::nullopt;
  for (; index > own_token_.index; index = index.previous()) {
    if (log_.at(index).kind == EntryKind::kChange) return members_of_change(index);
  }
  return Members{own_token_.configuration_index, own_token_.configuration};
}

}  // namespace ram::consensus
