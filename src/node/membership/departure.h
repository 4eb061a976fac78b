// The progress of a node that is leaving its cluster, or that was removed from it.
//
// The node repeats its request to leave until it learns that it was removed. As soon as it is not
// the leader, it stops accepting writes, so that the writes in flight can finish first.
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>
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

  // Returns false if the departure has already begun.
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
  // The others still need this node, so that wait begins anew.
  void postpone() { stop_at_ = kNever; }
  bool begun() const { return begun_; }

  // This node has the only copy after a recovery, and must pass the data on before it exits.
  void on_recovery() { has_recovered_ = true; }
  // Once it is leaving, it relies on no joiner until that has taken over.
  void on_other_member() { has_recovered_ = has_recovered_ && begun_; }
  bool has_recovered() const { return has_recovered_; }

  // The leader permits this node to leave, or to stop as a member. The leader renews the permission
  // for as long as this node asks.
  void permit(Instant now, const Timeouts& timeouts, bool as_member) {
    (as_member ? may_stop_until_ : may_leave_until_) = now + timeouts.missed_heartbeats;
  }
  bool may_leave(Instant now) const { return now < may_leave_until_; }
  bool may_stop(Instant now) const { return now < may_stop_until_; }

  // From now on the leader may remove this node, even if no other voter agrees (pair.h).
  void ask_for_removal() { has_asked_for_removal_ = true; }
  bool has_asked_for_removal() const { return has_asked_for_removal_; }

  // Call it in each pass of the departure. `sent` changes as a successor's snapshot advances, and
  // is 0 if there is none.
  void follow_copy(Instant now, uint64_t sent) {
    constexpr Duration kExtensionMax = std::chrono::minutes(10);
    began_at_ = std::min(began_at_, now);
    if (std::exchange(sent_, sent) == sent || sent == 0) return;
    extension_ = std::min(now - began_at_, kExtensionMax);
  }
  Instant began_at() const { return began_at_; }  // the first of those passes
  // How much later than --leave-timeout this node gives up.
  Duration extension() const { return extension_; }

  void close() { closed_ = true; }
  // The node has stopped accepting writes.
  bool closed() const { return closed_; }

  void end() { over_ = true; }
  bool over() const { return over_; }
  bool under_way() const { return begun_ && !over_; }

  // For a node that is not a member yet. It may have asked to join, and could then be added after
  // it has exited. So it withdraws its join request until that is confirmed, or for at most two
  // election timeouts.
  void withdraw(Instant now, const Timeouts& timeouts) {
    if (withdrawn_until_ == kNever) {
      withdrawn_until_ = now + timeouts.withdrawal;
    }
    if (now >= withdrawn_until_) end();
  }
  // Whether to announce the departure now. True once per heartbeat interval.
  bool is_announcement_due(Instant now, const Timeouts& timeouts) {
    if (now < next_announcement_) return false;
    next_announcement_ = now + timeouts.heartbeat;
    return true;
  }

  // Records that a committed configuration has included this node.
  void on_member() { was_member_ = true; }
  bool was_member() const { return was_member_; }
  // A member that hears no leader asks the others whether it was removed. Every fourth heartbeat,
  // this returns the number of the query to send; otherwise it returns 0.
  uint64_t next_question() { return ++beats_ % 4 == 0 ? beats_ / 4 : 0; }
  // Ends this incarnation although the node has not asked to leave: it was removed, or it must
  // discard or reload its data.
  void expel() { expelled_ = true; }
  bool expelled() const { return expelled_; }

  // Another member has announced that it is leaving too.
  void on_other_leaving(Instant now) { heard_ = now; }
  // No other member has recently announced that it is leaving.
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
  bool has_recovered_ = false;
  bool has_asked_for_removal_ = false;
  Instant began_at_ = kNever;
  uint64_t sent_ = 0;
  Duration extension_{};
  uint64_t beats_ = 0;  // heartbeats without a leader
  Instant next_announcement_{};
  Instant withdrawn_until_ = kNever;
  Instant heard_{};
};

}  // namespace ram::node
