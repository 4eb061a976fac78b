// What a Replica holds, and how it does what a step of the engine asks for. replica.cc has the
// events and the questions.
//
// One thread.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "consensus/election_turn.h"
#include "consensus/engine.h"
#include "consensus/entry_log.h"
#include "consensus/flow.h"
#include "consensus/message.h"
#include "consensus/ports.h"
#include "consensus/replica.h"
#include "consensus/safeguards.h"
#include "consensus/sync_queue.h"

namespace ram::consensus {

class Replica::Inside {
 public:
  struct Installing {
    SnapshotToken token;
    Term term;  // of the message that brought it
  };

  Inside(NodeId own_id, const ReplicaOptions& own_options, uint32_t seed, Transport& transport,
         StateMachine& machine, const SafeguardSet& on);

  // Every call of a Replica's begins with tick() and ends with finish().
  void begin(Instant at);
  EngineTime tick(Instant at);
  // Everything is as it will be, and messages may go.
  void finish();

  // What a safeguard needs to know to judge what `sender` sent.
  Situation situation(NodeId sender) const;
  // Hands over what the safeguards let pass.
  void pass(NodeId from, AppendEntries& m, const Verdict& verdict);
  void pass(NodeId from, AppendEntriesResult& m, const Verdict& verdict);
  void pass(NodeId from, InstallSnapshot& m, const Verdict& verdict);
  void pass(NodeId from, RequestVote& m, const Verdict& verdict);
  void pass(NodeId from, RequestVoteResult& m, const Verdict& verdict);
  template <class Other>
  void pass(NodeId from, Other& m, const Verdict& verdict) {
    take(engine.receive(time, from, m, verdict.as_voter), {});
  }

  // Does what a step asks for, in the order that the engine relies on. `given` are the entries that
  // were handed in; `stored`, from where on some are in the log already.
  void take(EngineStep& step, std::span<LogEntry> given, LogIndex stored = {});
  // Appends an entry of our own term. Requires: may_submit().
  LogIndex append_own(EntryKind kind, SharedBytes payload);
  // What is in the log counts, as far as it is synced.
  void persist();
  void lost(NodeId member);
  // Takes this node's turn.
  void campaign();
  void set_heartbeat(const FailoverPace& pace);

  bool leads() const { return engine.state() == Engine::State::kLeader; }
  bool may_submit() const { return leads() && !engine.transferee(); }
  bool has_room(EntryKind kind, size_t bytes) const { return !disk || disk->has_room(kind, bytes); }
  // The engine would ignore a turn while entries are not synced.
  bool may_take_turn() const { return !disk || disk->is_idle(); }
  // An election has not begun while its messages are held, so it cannot time out.
  bool is_election_held() const { return disk && !disk->is_vote_synced() && !leads(); }
  bool changing() const { return !changes.empty() || engine.pending_change(); }
  bool barrier_committed() const { return barrier && commit >= barrier; }
  Term term_at(LogIndex index) const;
  void check_invariants() const;

  const NodeId id;
  const ReplicaOptions options;
  Counters counters;
  Safeguards safeguards;
  Engine engine;
  EntryLog log;
  std::optional<SyncQueue> disk;  // none: memory-only

  bool started = false;
  Instant start, now;
  EngineTime time = 0;  // now, as the engine counts it

  Term term;  // the engine's, when last looked
  NodeId leader;
  Instant leader_heard;
  LogIndex verified;
  LogIndex commit;
  LogIndex barrier;
  SnapshotToken own_token;  // the newest state that we can name; index 0: none
  std::optional<Installing> installing;
  std::deque<LogIndex> changes;  // kChange entries of the log above the commit index
  Configuration latest, committed;
  std::optional<Replica::Members> before_last_change;  // what was committed, as far as it was here
  bool configuration_moved = false;                    // those two are to be read anew

  ElectionTurn turn{id, latest};

  std::map<NodeId, Flow> flows;  // leader: to the others
  std::vector<std::pair<NodeId, Message>> outbox;

 private:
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

  const SafeguardSet on_;
  FlowLimits flow_limits_;
  Transport& transport_;
  StateMachine& machine_;
};

}  // namespace ram::consensus
