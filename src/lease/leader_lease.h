// What a leader knows of leases: its own, which a majority's echoes carry
// (docs/internals/read-leases.md R3), those that it granted (R5), and from both the stable index
// (R6): what every node that serves reads has.
//
// A pass: news of members go in as they arrive; then turn(), which looks at the clock once; then
// the questions, and grants as messages leave.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "lease/follower_lease.h"
#include "lease/grant_length.h"
#include "lease/majority_wait.h"
#include "lease/times.h"

namespace ram::lease {

// A configuration, as far as leases care.
struct Membership {
  std::vector<NodeId> voters;     // of the latest
  std::vector<NodeId> latest;     // all members of the latest, and
  std::vector<NodeId> committed;  // of the latest that is committed
};

// What a member says of itself with each message to its leader (section 3).
struct MemberNews {
  Instant echo;       // latest of the leader's own times that it received in this term
  Instant time;       // its own clock now
  LogIndex verified;  // v
  Epoch epoch;
  bool wants_lease = false;

  bool operator==(const MemberNews&) const = default;
};

class LeaderLease {
 public:
  LeaderLease(NodeId self, const Times& times);

  // We lead a new term; `entered` are in it already. Nothing is known of anybody else.
  void begin(Instant wait_end, std::span<const NodeId> entered);
  // Requires: begin(). These members hold no lease of an earlier term (R4.4).
  void skip_wait_for(std::vector<NodeId> marked) { marked_ = std::move(marked); }
  void grant_short_leases(bool is_short) {
    times_ = is_short ? long_times_.shortened() : long_times_;
  }
  // An unguarded leader neither holds nor grants a lease. It still waits for those of earlier
  // leaders: on a clock that may stand still, a wait only takes longer.
  void set_guarded(bool is_guarded) { is_guarded_ = is_guarded; }
  // Requires, before turn(): told of the configuration of now.
  void set_membership(Membership membership);
  // Removal of `member` is wanted, or of nobody: no more grants to it (R7).
  void retire(NodeId member) { retiring_ = member; }
  // `member` has delayed writes, and gets no grant before `until` (R6.5).
  void withhold(NodeId member, Instant until);
  // This node did not run for `pause`, which therefore is nobody's lag.
  void skip_pause(Instant now, Duration pause);
  // Our clock may have stood still before `now`, so earlier echoes and messages earn no lease. What
  // was promised keeps its end, because such a clock only lengthens a wait.
  void void_echoes(Instant now);
  // Our clock may have jumped between `sound_until` and `now`, and is good from now on: leases that
  // ran then, of whatever leader, are counted as if they began now.
  void doubt_clock(Instant sound_until, Instant now);
  // Our clock misbehaves, in this term and all others: no more grants, no reads by our own lease,
  // and nothing that anyone was promised is known to end as time passes.
  void distrust_clock();

  // What `from` said in our term, as only a node in that term does (R4.2). `received` is our clock
  // at receipt, not earlier. `last` is our last index.
  void on_news(Instant received, NodeId from, const MemberNews& news, LogIndex last);
  // The same from an incarnation that is not described: only its echo counts (R12.2).
  void on_echo(Instant received, NodeId from, Instant echo);
  // The described incarnation of `member` has crashed: this is its last release (R5.4, R5.8).
  void release(NodeId member);

  // Requires: begin(). An earlier incarnation of this node may hold a lease (R12.3), and this one
  // may run on another machine (R12.5).
  void wait_for_predecessor();
  // `time` is the clock of `incarnation` in an answer of our term.
  void on_clock(NodeId member, NodeId incarnation, Instant time) {
    if (majority_wait_) majority_wait_->hear(member, incarnation, time);
  }
  // Messages for `member` go to another incarnation now, so its latest message earns no grant.
  void on_switch(NodeId member);
  // True once the described incarnation of `member`, which may be this node, has no lease (R12.4).
  bool may_replace(Instant now, NodeId member) const;
  // The latest configuration has a new incarnation of `member`. Requires: may_replace().
  void on_replaced(NodeId member);

  // `commit` is the engine's commit index, `barrier` that of our term; `stable` the index that was
  // stable so far. Returns the stable index as of now.
  LogIndex turn(Instant now, LogIndex commit, LogIndex barrier, LogIndex stable);

  // E: until when this leader may read for itself; kNoLease while it is not ready.
  Instant ready_until() const { return ready_until_; }
  bool ready(Instant now) const { return now < ready_until_; }
  // A grant for `member`, to be sent now, in this pass; notes it.
  std::optional<Grant> grant(NodeId member);
  // There would be one, and the member's lease was half over when it answered, or it has none.
  bool grant_due(Instant now, NodeId member) const;
  // True while `member` is in S: nothing is stable that it lacks.
  bool counts(Instant now, NodeId member) const;
  // After a turn: when the stable index may move with no message; kNever: never.
  Instant next_change() const;

  // For reports.
  bool leased(Instant now, NodeId member) const { return leased_for(now, member) > Duration(); }
  Duration leased_for(Instant now, NodeId member) const;
  bool lags(NodeId member) const;
  // Whether L was below D at the latest grant to `member`.
  bool has_short_grant(NodeId member) const;
  Duration readmitted_in(Instant now, NodeId member) const;
  // Who keeps what is committed from being stable, as of the latest turn; none: nobody.
  NodeId waiting_for() const { return waiting_for_; }
  // For how long `member` did so, in all the terms that we led, and for how long it does so now.
  Duration delayed_by(NodeId member) const;
  Duration delaying(Instant now, NodeId member) const;
  // By the latest answer of `member` with a new echo, if that came after `since`. It is never too
  // short.
  std::optional<Duration> latest_round_trip(NodeId member, Instant since) const;
  bool has_entered(NodeId member) const;
  LogIndex match(NodeId member) const;
  bool wants_lease(NodeId member) const;
  // Of the member's latest answer; Instant::min() if there was none.
  Instant echo(NodeId member) const;

 private:
  struct State {
    bool entered = false;
    LogIndex match;
    Instant echo = Instant::min();
    Instant time{};           // the member's clock in its latest message
    Instant received{};       // ours then
    bool unanswered = false;  // no grant since that message
    bool wants_lease = false;
    Epoch epoch;
    Instant lend = Instant::min();
    GrantLength grant_length;
    bool has_short_grant = false;
    Duration round_trip{};
    Instant round_trip_at = Instant::min();
    // Lag (R6.5).
    LogIndex owed;  // an entry that was committed at owed_since, and is not verified
    Instant owed_since{};
    bool lags = false;
    Instant readmit = Instant::min();
    Duration backoff{};
    Instant calm_since{};
  };

  const State* find(NodeId member) const;
  void note_delay(NodeId waited_for, Duration passed);
  Instant quorum_end(Instant now) const;
  void watch_lag(Instant now, State& state, LogIndex commit) const;
  bool may_grant(NodeId member, const State& state) const;
  bool may_lease(NodeId member, const State& state) const;
  Instant grant_end(const State& state) const;
  bool promised(Instant now, const State& state) const;
  LogIndex committed_before(Instant then) const;

  const NodeId self_;
  const Times long_times_;
  Times times_;  // by which it grants
  Membership membership_;
  std::map<NodeId, State> members_;
  Instant wait_end_ = Instant::min();
  std::vector<NodeId> marked_;            // whom that wait leaves out
  Instant sound_since_ = Instant::min();  // what our clock showed before says nothing
  NodeId retiring_;
  bool clock_trusted_ = true;
  bool is_guarded_ = true;
  bool has_predecessor_ = false;
  std::optional<MajorityWait> majority_wait_;  // while it lasts

  // As of the latest turn.
  Instant now_{};
  Instant ready_until_ = kNoLease;
  LogIndex floor_;  // what a member must have to be granted a lease: max(sigma, b)
  bool blocked_ = false;
  NodeId waiting_for_;
  Instant waiting_since_{};
  std::map<NodeId, Duration> delays_;  // by members, up to the latest turn
  // Commit indexes of the recent past, one each half heartbeat, for Enlist (R5.1).
  struct Sample {
    Instant at;
    LogIndex commit;
  };
  std::vector<Sample> samples_;
};

}  // namespace ram::lease
