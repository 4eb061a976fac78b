// How far a node has gone that wants to leave its cluster, or that was taken out of it.
//
// It says so, again and again, until it hears that it is a member no more. It takes no writes in
// from the moment it does not lead, so that those under way can end first.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/clock.h"
#include "base/timeouts.h"
#include "node/context.h"

namespace ram::node {

class Departure {
 public:
  enum class Kind : uint8_t {
    kLeave,         // the node is removed, and then deletes its files
    kLeaveForNow,   // it is removed, and keeps any files
    kStopAsMember,  // it will resume from its disk
  };

  // False: it has begun already.
  bool begin(Kind how) {
    if (!begun_) kind_ = how;
    return !std::exchange(begun_, true);
  }
  Kind kind() const { return kind_; }
  bool stays_member() const { return kind_ == Kind::kStopAsMember; }
  // Whether a node that stops as a member has waited long enough for its writes and a successor.
  bool is_overdue(Instant now, const Timeouts& timeouts) {
    stop_at_ = std::min(stop_at_, now + timeouts.no_quorum);
    return now >= stop_at_;
  }
  bool begun() const { return begun_; }

  // The leader lets this node leave, or stop as a member. It repeats that while it is asked.
  void permit(Instant now, const Timeouts& timeouts, bool as_member) {
    (as_member ? may_stop_until_ : may_leave_until_) = now + timeouts.missed_heartbeats;
  }
  bool may_leave(Instant now) const { return now < may_leave_until_; }
  bool may_stop(Instant now) const { return now < may_stop_until_; }

  void close() { closed_ = true; }
  // No writes are taken in any more.
  bool closed() const { return closed_; }

  void end() { over_ = true; }
  bool over() const { return over_; }
  bool under_way() const { return begun_ && !over_; }

  // Nobody counts on this node yet. But it may have asked to be added, and would be when it has
  // gone: so it says that it wants in no more, until that is confirmed, or for two election
  // timeouts at most.
  void withdraw(Instant now, const Timeouts& timeouts) {
    if (withdrawn_until_ == kNever) {
      withdrawn_until_ = now + timeouts.withdrawal;
    }
    if (now >= withdrawn_until_) end();
  }
  // It is to be said now: once in each heartbeat.
  bool says_so(Instant now, const Timeouts& timeouts) {
    if (now < next_word_) return false;
    next_word_ = now + timeouts.heartbeat;
    return true;
  }

  // A committed configuration has this node, or has it no more.
  void on_member() { was_member_ = true; }
  bool was_member() const { return was_member_; }
  // A member that hears no leader asks around: the cluster may have gone on without it. The number
  // of the question that is to be put now, one in four heartbeats; 0: none is.
  uint64_t next_question() { return ++beats_ % 4 == 0 ? beats_ / 4 : 0; }
  // It was taken out, and would have stayed: it is of no use to its cluster any more.
  void expel() { expelled_ = true; }
  bool expelled() const { return expelled_; }

  // Another member leaves, too.
  void on_farewell(Instant now) { heard_ = now; }
  // Nobody has said so for a while.
  bool is_the_last(Instant now, const Timeouts& timeouts) const {
    return now - heard_ >= timeouts.missed_heartbeats;
  }

 private:
  Kind kind_ = Kind::kLeave;
  Instant stop_at_ = kNever;
  Instant may_leave_until_ = Instant::min();
  Instant may_stop_until_ = Instant::min();
  bool begun_ = false;
  bool closed_ = false;
  bool over_ = false;
  bool was_member_ = false;
  bool expelled_ = false;
  uint64_t beats_ = 0;  // without a leader
  Instant next_word_{};
  Instant withdrawn_until_ = kNever;
  Instant heard_{};
};

}  // namespace ram::node
