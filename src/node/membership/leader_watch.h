// This node's view of the leader. The leader's identity is recorded once in each pass, so it does
// not change in the middle of one. This also tracks when a leader was last heard, and the commit
// index that it reported.
//
// One thread.
#pragma once

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/replica.h"

namespace ram::node {

class LeaderWatch {
 public:
  // Call it when this node starts or enters a cluster. It counts as contact with a leader.
  void restart(Instant now) {
    const bool lost = lost_;
    *this = {};
    contact_ = listened_ = now;
    lost_ = lost;
  }

  // ---- contact ----

  // Records when `replica` last heard a leader.
  void listen(Instant now, const consensus::Replica& replica, Duration own_pause) {
    observed_silence_ = observed_silence(now, replica, own_pause);
    listened_ = now;
    contact_ = replica.is_leader() ? now : std::max(contact_, replica.leader_heard());
  }
  Instant contact() const { return contact_; }
  // The time since a leader was last heard, including the messages of this pass.
  Duration silence(Instant now, const consensus::Replica& replica) const {
    if (replica.is_leader()) return Duration::zero();
    return now - std::max(contact_, replica.leader_heard());
  }
  // The part of that time in which this node ran: a gap between two passes counts as `own_pause` at
  // most. The leader's messages may still wait in a socket.
  Duration observed_silence(Instant now, const consensus::Replica& replica,
                            Duration own_pause) const {
    return std::min(silence(now, replica),
                    observed_silence_ + std::min(now - listened_, own_pause));
  }
  // Any member can send a snapshot, so its arrival does not show that the leader is alive.
  void on_snapshot(Instant now) { installed_ = now; }
  bool is_heard_since_snapshot(const consensus::Replica& replica) const {
    return replica.leader_heard() > installed_;
  }
  // A message has arrived from the leader that Replica::refused() names.
  void on_refused_leader(Instant now) { refused_leader_heard_ = now; }
  Instant refused_leader_heard() const { return refused_leader_heard_; }
  // Records whether the quorum is lost. Returns true if that has changed.
  bool on_quorum(bool lost) { return std::exchange(lost_, lost) != lost; }

  // ---- the current leader ----

  bool is_news(const consensus::Replica& replica) const {
    return replica.term() != term_ || replica.leader() != leader_ || replica.is_leader() != led_;
  }
  // As of the last call of note().
  NodeId leader() const { return leader_; }
  bool led() const { return led_; }
  // This node has become the leader since the last call of note().
  bool begins(const consensus::Replica& replica) const {
    return replica.is_leader() && !leads(replica);
  }
  // This node is the leader, and note() has recorded that. Until then, it knows nothing about the
  // leases that earlier leaders granted.
  bool leads(const consensus::Replica& replica) const {
    return replica.is_leader() && led_ && replica.term() == term_;
  }
  void note(const consensus::Replica& replica) {
    term_ = replica.term();
    leader_ = replica.leader();
    led_ = replica.is_leader();
  }

  // ---- the commit index ----

  // Records a commit index that the leader has reported.
  void on_commit(LogIndex commit) { told_commit_ = std::max(told_commit_, commit); }
  LogIndex told_commit() const { return told_commit_; }  // the greatest
  // After a loss of contact, this node lacks some of the entries up to `commit`.
  void on_missed(LogIndex commit) { missed_up_to_ = commit; }
  LogIndex missed_up_to() const { return missed_up_to_; }

 private:
  Instant contact_{};
  Instant listened_{};
  Duration observed_silence_{};  // as of listened_
  Instant installed_ = Instant::min();
  Instant refused_leader_heard_ = Instant::min();
  bool lost_ = false;
  Term term_;
  NodeId leader_;
  bool led_ = false;
  LogIndex told_commit_;
  LogIndex missed_up_to_;
};

}  // namespace ram::node
