// How long after a member's answer the leader lets a grant to it last: L of
// docs/internals/read-leases.md R5.1. Writes wait that long for a member that freezes, so L is only
// as long as the member's recent answers need for a lease without gaps.
//
// Safety does not depend on it, because a grant may have any length within the leader's own lease.
//
// A value.
#pragma once

#include <vector>

#include "base/clock.h"
#include "lease/times.h"

namespace ram::lease {

class GrantLength {
 public:
  // The answer to a message that was sent at `echo` has arrived. Requires: `echo` is later than in
  // the previous call, and not after `received`.
  void on_answer(const Times& times, Instant received, Instant echo);

  // At least D until the answers of a whole Times::lateness_window are known.
  Duration get() const { return length_; }

 private:
  struct LateAnswer {
    Duration lateness;
    Instant forgotten_at;
  };

  void note_late_answer(const Times& times, Instant received, Duration lateness);

  Instant echo_ = Instant::min();
  Duration round_trip_{};
  // Each is older than the next, with a greater lateness, so the first is the worst in the window.
  // They are whole milliseconds up to D, which bounds their number.
  std::vector<LateAnswer> late_answers_;
  Duration length_ = kForever;
};

}  // namespace ram::lease
