// A node's part in read leases, whatever its role: what of docs/internals/read-leases.md stands
// between the engine (consensus), the arithmetic (lease) and the readers (ReadGate).
//
// Order within a pass: follow() after each call of the engine, so that a lease ends with its term;
// turn() once, then what is stable is made visible, then messages leave, with the news from here.
//
// Loop thread only.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/clock_reading.h"
#include "base/ids.h"
#include "consensus/replica.h"
#include "lease/clock_watch.h"
#include "lease/election_wait.h"
#include "lease/follower_lease.h"
#include "lease/kernel.h"
#include "lease/leader_lease.h"
#include "node/peer/peer_message.h"
#include "node/reads/read_gate.h"

namespace ram::node {

class Leases {
 public:
  Leases(NodeId self, const lease::Times& times, ReadGate& gate, bool clock_trusted,
         lease::Kernel kernel);
  ~Leases();  // closes the gate
  Leases(const Leases&) = delete;

  // ---- what happened ----

  // This node has resumed from its disk, and counts as marked until it is described (R12).
  void resume(Instant now);
  void on_described(Instant now);
  // The engine was called: its term, its state, its members and the log's installing may be others.
  void follow(Instant now, const consensus::Replica& replica);
  void on_vote(Instant now, NodeId from, const consensus::RequestVoteResult& result, Duration quiet,
               bool is_described);
  // From the leader of `term`, which is the engine's.
  void on_leader_news(Instant now, Term term, const LeaderNews& news);
  // Requires: the engine leads, and `from` says it of our term.
  void on_member_news(Instant now, const consensus::Replica& replica, NodeId from,
                      const lease::MemberNews& news);
  // About once a heartbeat (section 7). A clock that may have jumped costs the lease, once; one
  // that misbehaves, every lease from now on, and leadership is to be handed over.
  lease::ClockFinding look_at_clocks(const ClockReading& reading);
  bool clock_trusted() const { return trusted_; }
  // The virtual machine may have been paused: nothing from before `now` carries a lease.
  void on_pause(Instant now);
  // `sender` has sent a time that this node's clock cannot have shown. If its id names this kernel,
  // the two are clones of one memory snapshot, and one kernel is no guard any more.
  void on_other_clock(Instant now, NodeId sender);
  // What the witness knows may have changed.
  void review_guard(Instant now);
  lease::Guard guard() const { return guard_; }
  // Only a guarded node holds or grants leases.
  bool is_guarded() const { return guard_ != lease::Guard::kNone; }
  // We are about to leave: gives our lease back, and takes none again (R5.4).
  void release(Instant now);
  // A marked node holds no lease, and is not ready as leader (R5.7).
  void set_marked(Instant now, bool is_marked);
  void skip_wait_for(std::vector<NodeId> marked) { leader_.skip_wait_for(std::move(marked)); }
  void grant_short_leases(bool is_short) { leader_.grant_short_leases(is_short); }
  void on_short_pace(Instant now) { election_.on_short_pace(now); }

  // ---- a pass ----

  // Requires: follow() since the latest call of the engine.
  // Returns the stable index of a leader; of others what it was. What readers may know follows.
  LogIndex turn(Instant now, const consensus::Replica& replica, LogIndex stable);
  // True: the leader should write to `member` though nothing else is new.
  bool wants_word(Instant now, NodeId member) const;
  std::optional<lease::Grant> grant(NodeId member);
  // Requires: the engine follows in the term of the message that this rides on.
  MemberNews member_news(Instant now, const consensus::Replica& replica);
  Duration quiet(Instant now) const { return trusted_ ? quiet_.since(now) : Duration::zero(); }
  // The leader may answer the questions that it has received. This may read a slow device.
  bool ready(Instant now) const;
  // True once nothing is promised to `member`, which is to be removed; no more is (R7).
  bool may_remove(Instant now, NodeId member);
  Instant next_deadline() const { return led_ ? leader_.next_change() : kNever; }

  // ---- reports ----

  const lease::Times& times() const { return times_; }
  const lease::LeaderLease& leader() const { return leader_; }
  lease::LeaderLease& leader() { return leader_; }
  Instant lease_end() const { return gate_.lease_end(); }
  // Until when this node has every acknowledged write in memory (R11); kNoLease: not known.
  Instant complete_until(Instant now) const;

  void check_invariants() const;

 private:
  void follow_members(Instant now, const consensus::Replica& replica);
  void doubt_clock(Instant sound_until, Instant now);
  void publish(Instant now);
  bool is_marked() const;
  bool may_grant() const;

  const NodeId self_;
  const lease::Times times_;
  ReadGate& gate_;
  const lease::Kernel kernel_;
  lease::ClockWatch watch_;
  lease::Quiet quiet_;
  lease::ElectionWait election_;
  lease::FollowerLease follower_;
  lease::LeaderLease leader_;
  lease::Membership membership_;
  Term term_;
  uint64_t configuration_changes_ = 0;  // of the replica, when is_one_kernel_ was judged
  lease::Guard guard_;
  bool is_one_kernel_ = false;
  bool has_seen_clone_ = false;
  bool led_ = false;
  bool installing_ = false;
  bool trusted_;
  bool released_ = false;
  bool marked_ = false;
  bool is_described_ = true;
  bool is_calm_since_news_ = true;  // the witness was calm after the latest news of a member
  Instant echo_ = Instant::min();   // latest of the leader's times, of term_
  Round round_;                     // latest round, of term_
  Instant published_ = lease::kNoLease;
  Instant complete_ = lease::kNoLease;  // of leases before
};

}  // namespace ram::node
