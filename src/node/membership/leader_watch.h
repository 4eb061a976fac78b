// Who leads, as this node last took note of it: once in each pass, and not in the middle of it. And
// when a leader was last heard, and what it said is committed.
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
  // This node starts, or enters a cluster: as if a leader had been heard now.
  void restart(Instant now) {
    const bool lost = lost_;
    *this = {};
    contact_ = listened_ = now;
    lost_ = lost;
  }

  // ---- contact ----

  // Takes note of when `replica` heard a leader.
  void listen(Instant now, const consensus::Replica& replica, Duration own_pause) {
    observed_silence_ = observed_silence(now, replica, own_pause);
    listened_ = now;
    contact_ = replica.is_leader() ? now : std::max(contact_, replica.leader_heard());
  }
  Instant contact() const { return contact_; }
  // For how long no leader was heard. What was heard in this pass counts.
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
  // Whether there is no quorum. True: that is new.
  bool on_quorum(bool lost) { return std::exchange(lost_, lost) != lost; }

  // ---- who leads ----

  bool is_news(const consensus::Replica& replica) const {
    return replica.term() != term_ || replica.leader() != leader_ || replica.is_leader() != led_;
  }
  // As last noted.
  NodeId leader() const { return leader_; }
  bool led() const { return led_; }
  // This node leads since it took note last.
  bool begins(const consensus::Replica& replica) const {
    return replica.is_leader() && !leads(replica);
  }
  // It leads, and took note of it: before, nothing is known of leases granted by others.
  bool leads(const consensus::Replica& replica) const {
    return replica.is_leader() && led_ && replica.term() == term_;
  }
  void note(const consensus::Replica& replica) {
    term_ = replica.term();
    leader_ = replica.leader();
    led_ = replica.is_leader();
  }

  // ---- what is committed ----

  // Our leader says so.
  void on_commit(LogIndex commit) { told_commit_ = std::max(told_commit_, commit); }
  LogIndex told_commit() const { return told_commit_; }  // the greatest
  // After a silence this node does not have all of that.
  void on_missed(LogIndex commit) { missed_up_to_ = commit; }
  LogIndex missed_up_to() const { return missed_up_to_; }

 private:
  Instant contact_{};
  Instant listened_{};
  Duration observed_silence_{};  // as of listened_
  Instant installed_ = Instant::min();
  bool lost_ = false;
  Term term_;
  NodeId leader_;
  bool led_ = false;
  LogIndex told_commit_;
  LogIndex missed_up_to_;
};

}  // namespace ram::node
