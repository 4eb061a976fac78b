// The safeguards F1-F23 (docs/internals/libraft.md): what stands between the wire and the
// engine, because the engine, built for ordered streams and disks, goes wrong without. Each is in
// one place (here, but for F14, F19 and F20), has a number, and a count of how often it acted.
//
// The rules say what is to become of a message or a decision; they touch neither engine nor log.
//
// One thread.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "consensus/configuration.h"
#include "consensus/engine.h"
#include "consensus/entry_log.h"
#include "consensus/message.h"

namespace ram::consensus {

// An acknowledgement of the entries up to `last`, as the engine would make it.
AppendEntriesResult acknowledgement(Term term, LogIndex last);

struct EntryId {
  LogIndex index;
  Term term;
};

// Whether no log can have both entries. Terms never fall along a log.
bool exclude_each_other(EntryId a, EntryId b);

// What the rules look at.
struct Situation {
  NodeId id;
  Term term;
  Engine::State state = Engine::State::kFollower;
  bool pre_voting = false;
  bool votes = false;  // a voter in our own view
  bool installing = false;
  // Every leader's log equals ours up to here: our commit index or, while installing, the token's.
  LogIndex base;
  Term base_term;
  EntryId committed;           // the last entry that is known to be committed: the base, or later
  LogIndex verified;           // our log equals that of this term's leader up to here
  NodeId leader;               // of this term; none if not known
  bool leader_silent = false;  // whoever it was, for an election timeout or longer
  LogIndex sender_match;       // leader: what the sender is known to have
  const EntryLog& log;
  const Configuration& latest;
};

struct Verdict {
  enum class Passage : uint8_t {
    kDrop,
    kAnswer,
    kPass,
    kRefuseLeader,  // F21: the sender has another history
    kBelowBase,     // F22: an AppendEntries that counts as contact, and says nothing about the base
  };
  Passage passage = Passage::kPass;
  AppendEntriesResult answer;  // kAnswer: this instead of the engine's
  bool as_voter = false;       // kPass: a vote, judged as if we were a voter
};

// For statistics and tests.
struct Counters {
  static constexpr size_t kNumbersEnd = 24;
  uint64_t steps = 0;                  // of the engine
  uint64_t guarded[kNumbersEnd] = {};  // how often each safeguard acted, by number
};

class Safeguards {
 public:
  explicit Safeguards(Counters& counters) : counters_(counters) {}

  // What comes in from `from`, an authenticated member or former member of this cluster. May change
  // the message. F1, F2, F4, F5, F6, F7, F8, F13, F15, F21, F22.
  Verdict inbound(const Situation& here, NodeId from, Message& message);

  // The next piece of `message` to hand over, `done` of its entries having been; nothing at the
  // end. F3: first the same without entries, then each change at the head of a piece of its own.
  class Cutter {
   public:
    Cutter(Safeguards& safeguards, AppendEntries& message, LogIndex commit);
    std::optional<AppendPiece> next();

   private:
    AppendEntries& message_;
    bool bare_first_;  // a piece without entries is still to come
    bool finished_ = false;
    size_t done_ = 0;
  };
  // F3: the pending change at `pending` is committed, since one that came later follows it in a log
  // that ours equals up to `piece.previous`.
  bool implies_committed(LogIndex pending, const AppendPiece& piece, Term own_previous_term);

  // What goes out. F6.
  void outbound(Message& message, Term own);

  // F9: ours, after the engine named its own.
  LogIndex commit(LogIndex ours, LogIndex engines, bool installing);
  // F10: a leader that may have appended nothing in its term yet.
  bool wants_barrier(bool appended);
  // F10, F11.
  bool allows_change(const Configuration& latest, const Configuration& next, NodeId leader,
                     bool barrier_committed);
  // F12: an entry at `index` was submitted and not sent to a member that has `match`.
  bool wants_kick(LogIndex match, LogIndex index);
  // F16: whether `self` restarts in a new term, if `latest` is the last configuration of its log.
  bool wants_new_term(const Configuration& latest, NodeId self);
  // F17: entries up to `queued` are being synced, and those after `kept` have left the log.
  bool cuts_sync(LogIndex queued, LogIndex kept);
  // F18: how far the log may be compacted.
  LogIndex compactable(LogIndex wanted, LogIndex synced);
  // F23: how many terms an election skips if a voter may have been rolled back.
  uint64_t terms_to_skip(uint64_t random);

 private:
  Verdict judge(const Situation& here, NodeId from, AppendEntries& m);
  Verdict judge(const Situation& here, NodeId from, AppendEntriesResult& m);
  Verdict judge(const Situation& here, NodeId from, RequestVote& m);
  Verdict judge(const Situation& here, NodeId from, RequestVoteResult& m);
  Verdict judge(const Situation& here, NodeId from, InstallSnapshot& m);
  Verdict judge(const Situation& here, NodeId from, TimeoutNow& m);
  // Common to AppendEntries and InstallSnapshot: F1, F4.
  std::optional<Verdict> judge_leader(const Situation& here, Term term, LogIndex previous);
  void skip_committed(const Situation& here, AppendEntries& m);
  bool stands(unsigned number, bool would_act);
  Verdict drop() { return {.passage = Verdict::Passage::kDrop, .answer = {}}; }
  Verdict refuse_leader() { return {.passage = Verdict::Passage::kRefuseLeader, .answer = {}}; }

  Counters& counters_;
};

}  // namespace ram::consensus
