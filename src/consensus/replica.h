// One member of a Raft group: libraft's raft_step, held and safeguarded
// (docs/decisions/0001-engine.md), with the log in memory.
//
// An event goes in with the time it happened; what follows goes out through the ports before
// the call returns. Nothing here reads a clock, draws a random number of its own, or does I/O.
// Payloads of records are opaque. The leader submits records; several may be in flight.
//
// Without a Storage, a process that starts is a new server (never the same id twice). With one, the
// replica promises only what is synced, and may restart under its id.
//
// Source: Ongaro, "Consensus: Bridging Theory and Practice" (2014), chapters 3, 4 and 9.6.
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/timeouts.h"
#include "consensus/candidate_wait.h"
#include "consensus/configuration.h"
#include "consensus/election_turn.h"
#include "consensus/engine.h"
#include "consensus/entry_log.h"
#include "consensus/flow.h"
#include "consensus/message.h"
#include "consensus/ports.h"
#include "consensus/safeguards.h"
#include "consensus/sync_queue.h"

namespace ram::consensus {

struct SavedState;

struct ReplicaOptions {
  Duration election_timeout = std::chrono::milliseconds(500);  // drawn from once to twice this
  Duration heartbeat = std::chrono::milliseconds(50);
  Duration heartbeat_gap_min = std::chrono::milliseconds(25);
  Duration resend_after = std::chrono::milliseconds(200);
  // A longer gap between two calls is this node's own pause, and the engine's timers skip the rest.
  Duration own_pause = Duration::max();
  Duration install_timeout = std::chrono::seconds(1);
  size_t inflight_entries_max = 65'536;
  size_t inflight_bytes_max = kReplicationBytesMax;
  size_t message_entries_max = 4'096;
  size_t message_bytes_max = size_t{1} << 20;
  // F14: the log must be compacted before it has so many entries, or the process stops.
  size_t log_entries_bound = size_t{1} << 31;
};

class Replica {
 public:
  Replica(NodeId id, ReplicaOptions options, uint32_t seed, Transport& transport,
          StateMachine& machine);

  // Exactly one of these, once, before anything else.
  // A founder: all founders start from the same configuration, their entry 1. A lone voter leads at
  // once. Requires: a valid configuration (configuration_codec.h).
  void found(Instant now, const Configuration& configuration);
  // A node that already has the state of `token` in hand, or a newer one. commit() and last() are
  // the token's index. Requires: a valid token (message_codec.h).
  void resume(Instant now, const SnapshotToken& token);
  // A node that has loaded `state` from its disk. commit() is the token's index, and later entries
  // are reported by on_log_changed(). A sole voter commits them and leads at once. `storage`
  // outlives the replica, and may be null only under a new id. A sole voter skips terms as with
  // skip_terms(`random`). Requires: a valid token.
  void restart(Instant now, SavedState state, Storage* storage, uint64_t random = 0);

  // Queues the term, the vote and the entries from `from` on. Every later promise waits for its
  // sync; the earlier ones are safe once these are synced, with a snapshot that reaches `from` - 1.
  // It replaces any earlier storage, and null makes the replica memory-only.
  // Requires: log().first() <= from <= last() + 1.
  void attach(Instant now, Storage* storage, LogIndex from);
  // The storage has synced everything up to `ticket`.
  void synced(Instant now, Ticket ticket);

  // `from` is the authenticated sender. What does not make sense is dropped, whoever sent it (F15).
  void receive(Instant now, NodeId from, Message message);
  // Call when next_deadline() is reached; harmless when early.
  void on_time(Instant now);
  Instant next_deadline() const;
  // From now on, heartbeats and elections follow `pace` (election_turn.h). The `marked` members are
  // the last to stand. May be called at any time, also from a port.
  void rank_candidates(const FailoverPace& pace, std::vector<NodeId> marked,
                       ElectionTurn::AvoidsLeading avoids_leading = nullptr);
  // The leader of this term is known to be dead: its silence counts as long enough for an election.
  // A further message from it undoes that. It has no effect before rank_candidates().
  void presume_leader_dead(Instant now);
  // Further bytes of an entry have arrived from the leader. They delay elections as a heartbeat
  // does, and are answered like one, but leader_heard() stays. Requires: rank_candidates().
  void on_entry_bytes(Instant now);
  // Starts a pre-vote now, or repeats it. It has no effect in a real election, or on a leader.
  void campaign(Instant now);
  // This node, or a voter that grants its pre-vote, may have been rolled back, and have forgotten
  // terms. If this node wins its current pre-vote, the election skips as many terms as `random`
  // decides (F23). It has no effect outside a pre-vote.
  void skip_terms(uint64_t random) {
    if (engine_.pre_voting()) skipped_terms_ = safeguards_.terms_to_skip(random);
  }
  // The caller has applied `entry`, perhaps before commit() or the log has reached it. No leader
  // may contradict it (F21).
  void note_applied(EntryId entry) { applied_ = entry; }
  // Call it regularly. A candidate waits for slow disks only while connected voters can elect it.
  void review_election(FunctionRef<bool(NodeId)> is_connected) {
    if (is_in_election()) candidate_wait_.review(id_, latest_, is_connected);
  }
  // What is on its way to `member` is lost, apart from the entries up to `kept`.
  void lost(Instant now, NodeId member, LogIndex kept = {});
  // Once at the end of each pass of the loop, after its submits and receives: what was appended
  // counts from here on.
  void flush(Instant now);

  // The leader appends a record; its index, or nothing if this is no leader, it hands over,
  // or its storage has no room.
  std::optional<LogIndex> submit(Instant now, SharedBytes record);
  // The leader changes one server (F11): adds, removes, or gives it another role or description,
  // the others in their order. False if it cannot now: not leader, its barrier or an earlier change
  // not committed, handing over, no room; or ever: not one server differs, it is the leader that is
  // to go or to lose its vote, the configuration is not valid.
  bool change(Instant now, const Configuration& next);
  // Hands leadership to the voter `to`, whose match is our last index; false if it cannot now.
  bool transfer(Instant now, NodeId to);
  // The state of the token that on_install() named, or a newer one, is in hand, and saved if there
  // is a storage.
  void installed(Instant now);
  // Forgets entries up to min(applied, commit, synced) but the last `trailing`, which should be
  // more than the window. Nothing happens if there are no others, or while installing.
  void compact(Instant now, LogIndex applied, size_t trailing);
  // Frees so many of the entries that the log has forgotten. True: there are more.
  bool give_back(size_t entries) { return log_.give_back(entries); }
  // The log, to be freed in pieces by whoever goes on. Afterwards this is only to be destroyed.
  EntryLog take_log() { return std::exchange(log_, EntryLog()); }

  NodeId id() const { return id_; }
  bool is_leader() const { return engine_.state() == Engine::State::kLeader; }
  bool is_candidate() const { return engine_.state() == Engine::State::kCandidate; }
  Term term() const { return term_; }
  // Of this term, as learnt from its AppendEntries (ourselves if we lead); none if not known.
  NodeId leader() const { return is_leader() ? id_ : leader_; }
  // Another process now speaks for `member`. If that was the leader, this one need not be.
  void forget_leader(NodeId member) {
    if (leader_ == member) leader_ = NodeId();
    if (refused_.id == member) refused_ = {};
  }
  // F21: a leader that has contradicted a committed entry. It is refused for the rest of its term,
  // which this node need not have entered.
  struct RefusedLeader {
    NodeId id;  // none: no leader is refused
    Term term;
  };
  const RefusedLeader& refused() const { return refused_; }
  // When a leader of the then current term was last heard (now, if we lead); the start if never. A
  // new term alone does not change it.
  Instant leader_heard() const { return is_leader() ? now_ : leader_heard_; }
  LogIndex commit() const { return commit_; }
  LogIndex last() const { return log_.last(); }
  // The storage has the log up to here; 0 without one, and while installing. It may be below
  // commit().
  LogIndex synced_index() const { return disk_ ? disk_->synced() : LogIndex(); }
  NodeId voted_for() const { return engine_.voted_for(); }  // in this term
  // docs/internals/read-leases.md R2: our log equals that of the term's leader up to here; all of
  // it, if we lead. 0 while installing.
  LogIndex verified() const;
  // Leader: index of the first entry of its term (F10), which may have been forgotten since; 0
  // otherwise.
  LogIndex barrier() const { return barrier_; }
  // Leader, with an entry of its term committed.
  bool barrier_committed() const { return barrier_ && commit_ >= barrier_; }
  bool installing() const { return installing_.has_value(); }
  // A change is not yet committed.
  bool changing() const { return !changes_.empty() || engine_.pending_change(); }
  NodeId handing_to() const { return engine_.transferee(); }  // none: no hand-over is under way
  // Leader: what `member` is known to have; 0 if not known.
  LogIndex match(NodeId member) const { return engine_.match(member); }
  // Leader: `member` last said that it has further entries, which wait for its disk.
  bool is_syncing(NodeId member) const;
  const Configuration& latest() const { return latest_; }        // newest in the log
  const Configuration& committed() const { return committed_; }  // newest committed
  // Rises whenever one of those two may have changed.
  uint64_t configuration_changes() const { return configuration_changes_; }
  LogIndex committed_configuration_index() const { return engine_.committed_change(); }
  // Who the members were when `index` was the last entry, and since when. Nothing: it is not known,
  // as they have changed more than once since.
  struct Members {
    LogIndex since;
    Configuration configuration;
  };
  std::optional<Members> members_at(LogIndex index) const;
  const EntryLog& log() const { return log_; }
  // 0 if not known (forgotten, or beyond the end).
  Term term_at(LogIndex index) const;

  const Counters& counters() const { return counters_; }

  void check_invariants() const;

 private:
  struct Installing {
    SnapshotToken token;
    Term term;  // of the message that brought it
  };

  // Every event begins with tick() and ends with finish().
  void begin(Instant at);
  EngineTime tick(Instant at);
  // Everything is as it will be, and messages may go.
  void finish();

  LogIndex base() const { return installing_ ? installing_->token.index : commit_; }
  // What a safeguard needs to know to judge what `sender` sent.
  Situation situation(NodeId sender) const;
  void answer_below_base(NodeId from, const AppendEntries& m);
  // Hands over what the safeguards let pass.
  void pass(NodeId from, AppendEntries& m, const Verdict& verdict);
  void pass(NodeId from, AppendEntriesResult& m, const Verdict& verdict);
  void pass(NodeId from, InstallSnapshot& m, const Verdict& verdict);
  void pass(NodeId from, RequestVote& m, const Verdict& verdict);
  void pass(NodeId from, RequestVoteResult& m, const Verdict& verdict);
  template <class Other>
  void pass(NodeId from, Other& m, const Verdict& verdict) {
    take(engine_.receive(time_, from, m, verdict.as_voter), {});
  }

  // Does what a step asks for, in the order that the engine relies on. `given` are the entries that
  // were handed in; `stored`, from where on some are in the log already.
  void take(EngineStep& step, std::span<LogEntry> given, LogIndex stored = {});
  // Appends an entry of our own term. Requires: may_submit().
  LogIndex append_own(EntryKind kind, SharedBytes payload);
  // What is in the log counts, as far as it is synced.
  void persist();
  void take_turn();
  void store(const EngineStep& step, std::span<LogEntry> given);
  void post(EngineStep::Outgoing& outgoing);
  void post_append(NodeId to, const AppendEntries& head, size_t count);
  void post_heartbeat(NodeId to, Flow& flow, LogIndex previous, Term previous_term);
  void pump(NodeId to, Flow& flow);
  void feed_syncing(NodeId to, Flow& flow);
  void answer_before_sync(NodeId to);
  void note_term();
  void note_commit();
  void hear_leader(NodeId from, Term of_term);
  void verify(Term of_term, LogIndex index, Term stated);
  void kick(LogIndex index, size_t mark);
  void commit_change(LogIndex index);
  void settle();

  bool may_submit() const { return is_leader() && !engine_.transferee(); }
  bool has_room(EntryKind kind, size_t bytes) const {
    return !disk_ || disk_->has_room(kind, bytes);
  }
  // The engine would ignore a turn while entries are not synced.
  bool may_take_turn() const { return !disk_ || disk_->is_idle(); }
  // A candidate that has passed its pre-vote.
  bool is_in_election() const { return is_candidate() && !engine_.pre_voting(); }
  EngineTime engine_deadline() const;
  // An election has not begun while its messages are held, so it cannot time out.
  bool is_election_held() const { return disk_ && !disk_->is_vote_synced() && !is_leader(); }

  const NodeId id_;
  const ReplicaOptions options_;
  Counters counters_;
  Safeguards safeguards_{counters_};
  Engine engine_;
  EntryLog log_;
  std::optional<SyncQueue> disk_;  // none: memory-only

  bool started_ = false;
  Instant start_, now_;
  EngineTime time_ = 0;  // now, as the engine counts it

  Term term_;  // the engine's, when last looked
  NodeId leader_;
  Instant leader_heard_;
  RefusedLeader refused_;
  uint64_t skipped_terms_ = 0;  // by the election that follows the current pre-vote
  LogIndex verified_;
  LogIndex commit_;
  EntryId applied_;
  LogIndex barrier_;
  SnapshotToken own_token_;  // the newest state that we can name; index 0: none
  std::optional<Installing> installing_;
  std::deque<LogIndex> changes_;  // kChange entries of the log above the commit index
  Configuration latest_, committed_;
  uint64_t configuration_changes_ = 0;
  std::optional<Members> before_last_change_;  // what was committed, as far as it was here
  bool configuration_moved_ = false;           // those two are to be read anew

  ElectionTurn turn_{id_, latest_};
  CandidateWait candidate_wait_;

  std::map<NodeId, Flow> flows_;  // leader: to the others
  std::vector<std::pair<NodeId, Message>> outbox_;

  FlowLimits flow_limits_;
  Transport& transport_;
  StateMachine& machine_;
};

}  // namespace ram::consensus
