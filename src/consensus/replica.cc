#include "consensus/replica.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"
#include "consensus/configuration_codec.h"
#include "consensus/message_codec.h"
#include "consensus/replica_inside.h"
#include "consensus/saved_state.h"

namespace ram::consensus {

Replica::Replica(NodeId id, ReplicaOptions options, uint32_t seed, Transport& transport,
                 StateMachine& machine, SafeguardSet safeguards)
    : inside_(std::make_unique<Inside>(id, options, seed, transport, machine, safeguards)) {}

Replica::~Replica() = default;

// ---- events ----

void Replica::found(Instant now, const Configuration& configuration) {
  Inside& in = *inside_;
  in.begin(now);
  const LogEntry entry{Term(1), EntryKind::kChange, encode(configuration)};
  in.log.push(entry);
  in.take(in.engine.found(in.tick(now), entry), {}, LogIndex(1));
  in.finish();
}

void Replica::resume(Instant now, const SnapshotToken& token) {
  RAM_CHECK(is_valid(token));
  Inside& in = *inside_;
  in.begin(now);
  in.own_token = token;
  in.before_last_change.reset();
  in.log.restart_after(token.index);
  in.take(in.engine.resume(in.tick(now), token), {});
  in.finish();
}

void Replica::restart(Instant now, SavedState state, Storage* storage) {
  const LogIndex loaded = state.token.index;
  const LogIndex last = state.log.last();
  RAM_CHECK(is_valid(state.token));
  RAM_CHECK(state.log.offset() <= loaded && loaded <= last);
  Inside& in = *inside_;
  in.begin(now);
  in.own_token = state.token;
  if (storage != nullptr)
    in.disk.emplace(*storage, in.safeguards, state.term, state.voted_for, last);

  std::optional<Configuration> newest = state.token.configuration;
  for (LogIndex index = loaded.next(); index <= last; ++index) {
    if (state.log.at(index).kind != EntryKind::kChange) continue;
    newest = decode_configuration(state.log.at(index).payload.view());
    RAM_CHECK(newest);
    if (in.safeguards.tracks_saved_change()) in.changes.push_back(index);
  }
  // The engine takes all changes but the last as committed.
  if (in.changes.size() == 2) {
    in.before_last_change = {state.token.configuration_index, state.token.configuration};
  }
  // A snapshot can be saved before the term in which it arrived.
  const Term last_term = last > loaded ? state.log.at(last).term : state.token.term;
  if (state.term < last_term) {
    state.term = last_term;
    state.voted_for = NodeId();
  }
  if (in.safeguards.wants_new_term(*newest, in.id)) {
    state.term = state.term.next();
    state.voted_for = in.id;
  }

  EngineStep& step = in.engine.restart(in.tick(now), state);
  in.log = std::move(state.log);
  in.take(step, {}, last > loaded ? loaded.next() : LogIndex());
  in.finish();
}

void Replica::attach(Instant now, Storage* storage, LogIndex from) {
  Inside& in = *inside_;
  in.tick(now);
  in.disk.reset();
  if (storage == nullptr) return;
  RAM_CHECK(from >= in.log.first() && from <= in.log.last().next());
  // Messages of this term have left already, so there is no point in holding further ones.
  storage->save_vote(in.term, voted_for());
  in.disk.emplace(*storage, in.safeguards, in.term, voted_for(),
                  in.installing ? LogIndex() : from.previous());
  for (LogIndex index = from; index <= in.log.last(); ++index) {
    in.disk->append(index, std::span(&in.log.at(index), 1));
  }
}

void Replica::synced(Instant now, Ticket ticket) {
  Inside& in = *inside_;
  in.tick(now);
  if (!in.disk) return;
  if (in.is_election_held()) in.engine.restart_election_timer(in.time);
  in.disk->on_synced(ticket);
  in.persist();
  in.finish();
}

void Replica::receive(Instant now, NodeId from, Message message) {
  Inside& in = *inside_;
  in.tick(now);
  const Verdict verdict = in.safeguards.inbound(in.situation(from), from, message);
  if (verdict.passage == Verdict::Passage::kAnswer) in.outbox.emplace_back(from, verdict.answer);
  if (verdict.passage == Verdict::Passage::kPass) {
    std::visit([&](auto& m) { in.pass(from, m, verdict); }, message);
  }
  in.finish();
}

void Replica::on_time(Instant now) {
  Inside& in = *inside_;
  if (in.is_election_held()) in.engine.restart_election_timer(in.tick(now));
  // An early one makes a leader think ill of followers that had no time to answer.
  if (in.tick(now) >= in.engine.deadline()) {
    in.turn.end();
    in.take(in.engine.timeout(in.time), {});
  } else if (in.may_take_turn() && in.turn.take(in.now)) {
    in.campaign();
  }
  in.finish();
}

Instant Replica::next_deadline() const {
  const Inside& in = *inside_;
  if (!in.started) return kNever;
  return std::min(in.start + std::chrono::milliseconds(in.engine.deadline() - 1),
                  in.may_take_turn() ? in.turn.deadline() : kNever);
}

void Replica::rank_candidates(const FailoverPace& pace, std::vector<NodeId> marked) {
  inside_->set_heartbeat(pace);
  inside_->turn.enable(pace);
  inside_->turn.set_marked(std::move(marked));
}

void Replica::presume_leader_dead(Instant now) {
  Inside& in = *inside_;
  in.tick(now);
  in.turn.on_leader_dead(in.now);
}

void Replica::campaign(Instant now) {
  Inside& in = *inside_;
  if (in.engine.state() != Engine::State::kFollower && !in.engine.pre_voting()) return;
  in.start -= std::chrono::milliseconds(Engine::kCampaignAfter);
  in.take(in.engine.campaign(in.tick(now)), {});
  in.finish();
}

void Replica::lost(Instant now, NodeId member) {
  Inside& in = *inside_;
  in.tick(now);
  in.lost(member);
  in.finish();
}

void Replica::flush(Instant now) {
  Inside& in = *inside_;
  in.tick(now);
  in.persist();
  in.finish();
}

std::optional<LogIndex> Replica::submit(Instant now, SharedBytes record) {
  Inside& in = *inside_;
  in.tick(now);
  if (!in.may_submit() || !in.has_room(EntryKind::kRecord, record.size())) return std::nullopt;
  const LogIndex index = in.append_own(EntryKind::kRecord, std::move(record));
  in.finish();
  return index;
}

bool Replica::change(Instant now, const Configuration& next) {
  Inside& in = *inside_;
  in.tick(now);
  if (!in.may_submit() || in.changing() || !is_valid(next)) return false;
  if (!in.safeguards.allows_change(in.latest, next, in.id, in.barrier_committed())) return false;
  SharedBytes payload = encode(next);
  if (!in.has_room(EntryKind::kChange, payload.size())) return false;
  in.append_own(EntryKind::kChange, std::move(payload));
  in.finish();
  return true;
}

bool Replica::transfer(Instant now, NodeId to) {
  Inside& in = *inside_;
  in.tick(now);
  const Server* server = in.latest.find(to);
  if (!in.may_submit() || to == in.id || server == nullptr || server->role != Role::kVoter) {
    return false;
  }
  // To one that lags the engine would hand over too early, and hold writes for nothing.
  if (in.engine.match(to) != in.log.last()) return false;
  EngineStep& step = in.engine.transfer(in.time, to);
  const bool begun = !step.refused;
  in.take(step, {});
  in.finish();
  return begun;
}

void Replica::installed(Instant now) {
  Inside& in = *inside_;
  in.tick(now);
  if (!in.installing) return;
  in.own_token = std::move(in.installing->token);
  in.before_last_change.reset();
  const Term term = in.installing->term;
  in.installing.reset();
  if (in.disk) in.disk->on_snapshot_saved(in.own_token.index);
  in.configuration_moved = true;
  in.take(in.engine.installed(in.time, in.own_token), {});
  if (term == in.term) in.verified = std::max(in.verified, in.own_token.index);
  in.finish();
}

void Replica::compact(Instant now, LogIndex applied, size_t trailing) {
  Inside& in = *inside_;
  in.tick(now);
  LogIndex index = std::min({applied, in.commit, in.engine.commit()});
  if (in.disk)
    index = in.safeguards.compactable(index, std::min(in.disk->synced(), in.engine.stored()));
  // Never twice at one index: the engine divides by zero. Nor for nothing: a follower to which a
  // token is on its way waits the longer, the newer ours gets.
  if (in.installing || !in.log.has(index) || index <= in.own_token.index) return;
  if (index - in.log.offset() <= trailing || in.engine.committed_change() > index) return;
  in.own_token = {.index = index,
                  .term = in.log.at(index).term,
                  .configuration = in.committed,
                  .configuration_index = in.engine.committed_change()};
  in.take(in.engine.compacted(in.time, in.own_token, trailing), {});
  in.log.forget_up_to(index - trailing);
  in.finish();
}

bool Replica::give_back(size_t entries) {
  return inside_->log.give_back(entries);
}

EntryLog Replica::take_log() {
  return std::exchange(inside_->log, EntryLog());
}

// ---- questions ----

NodeId Replica::id() const {
  return inside_->id;
}
bool Replica::is_leader() const {
  return inside_->leads();
}
bool Replica::is_candidate() const {
  return inside_->engine.state() == Engine::State::kCandidate;
}
Term Replica::term() const {
  return inside_->term;
}
NodeId Replica::leader() const {
  return inside_->leads() ? inside_->id : inside_->leader;
}
Instant Replica::leader_heard() const {
  return inside_->leads() ? inside_->now : inside_->leader_heard;
}
LogIndex Replica::commit() const {
  return inside_->commit;
}
LogIndex Replica::last() const {
  return inside_->log.last();
}
LogIndex Replica::synced_index() const {
  return inside_->disk ? inside_->disk->synced() : LogIndex();
}
NodeId Replica::voted_for() const {
  return inside_->engine.voted_for();
}
LogIndex Replica::verified() const {
  if (inside_->installing) return LogIndex();
  return inside_->leads() ? inside_->log.last() : inside_->verified;
}
LogIndex Replica::barrier() const {
  return inside_->barrier;
}
bool Replica::barrier_committed() const {
  return inside_->barrier_committed();
}
bool Replica::installing() const {
  return inside_->installing.has_value();
}
bool Replica::changing() const {
  return inside_->changing();
}
NodeId Replica::handing_to() const {
  return inside_->engine.transferee();
}
LogIndex Replica::match(NodeId member) const {
  return inside_->engine.match(member);
}
const Configuration& Replica::latest() const {
  return inside_->latest;
}
const Configuration& Replica::committed() const {
  return inside_->committed;
}
LogIndex Replica::committed_configuration_index() const {
  return inside_->engine.committed_change();
}
std::optional<Replica::Members> Replica::members_at(LogIndex index) const {
  if (const LogIndex since = committed_configuration_index(); since <= index) {
    return Members{since, committed()};
  }
  const std::optional<Members>& before = inside_->before_last_change;
  if (before && before->since <= index) return before;
  // After a restart, any number of changes may follow the applied index. The next commit may need a
  // snapshot as of that index, so the caller cannot wait for one.
  const Inside& in = *inside_;
  if (!in.disk || in.installing || index < in.own_token.index) return std::nullopt;
  for (; index > in.own_token.index; index = index.previous()) {
    const LogEntry& entry = in.log.at(index);
    if (entry.kind != EntryKind::kChange) continue;
    std::optional<Configuration> configuration = decode_configuration(entry.payload.view());
    RAM_CHECK(configuration);
    return Members{index, std::move(*configuration)};
  }
  return Members{in.own_token.configuration_index, in.own_token.configuration};
}
const EntryLog& Replica::log() const {
  return inside_->log;
}
Term Replica::term_at(LogIndex index) const {
  return inside_->term_at(index);
}
const Replica::Counters& Replica::counters() const {
  return inside_->counters;
}
void Replica::check_invariants() const {
  inside_->check_invariants();
}

}  // namespace ram::consensus
