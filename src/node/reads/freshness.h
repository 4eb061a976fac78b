// Tracks how fresh local reads are: the latest time such that readers see every write acknowledged
// by then. There are two sources, and what they have shown stays valid.
//
// While this node's lease holds, every acknowledged write is in its log
// (docs/internals/read-leases.md G2). So once the current log is visible, so is every write that
// has been acknowledged by now.
//
// The answer to a read barrier covers every write that was acknowledged before its question was
// first sent (R8.3). So once that index is visible, so are those writes.
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/clock.h"
#include "base/ids.h"
#include "lease/follower_lease.h"

namespace ram::node {

class Freshness {
 public:
  // A node with neither a lease nor readers passes a read barrier this often.
  static constexpr Duration kBarrierInterval = std::chrono::seconds(1);

  // Call it once in each pass. `last` is the last index of the log, `applied` is the last visible
  // one, and `leased` says whether this node's lease holds.
  void look(Instant now, LogIndex last, LogIndex applied, bool leased) {
    by_lease_.on_applied(applied);
    by_barrier_.on_applied(applied);
    if (leased) by_lease_.offer(last, now);
    if (leased || barrier_due_ == kNever) postpone_barrier(now);
  }
  // The question that was first sent at `asked` has the answer `index`.
  void on_barrier(Instant asked, LogIndex index, LogIndex applied) {
    by_barrier_.offer(index, asked);
    by_barrier_.on_applied(applied);
  }
  // The log has been replaced.
  void restart() { by_lease_.index = by_barrier_.index = {}; }

  bool is_barrier_due(Instant now) const { return now >= barrier_due_; }
  void postpone_barrier(Instant now) { barrier_due_ = now + kBarrierInterval; }

  // Both return lease::kNoLease if the time is not known.
  Instant shown_until() const { return std::max(by_lease_.shown_until, by_barrier_.shown_until); }
  Instant shown_by_barrier() const { return by_barrier_.shown_until; }

 private:
  struct Source {
    // The writes that were acknowledged by `at` end at `index`, which is not yet visible. It is not
    // replaced, or a node that always lags a little would never reach it.
    LogIndex index;
    Instant at;
    Instant shown_until = lease::kNoLease;

    void offer(LogIndex last, Instant until) {
      if (index) return;
      index = last;
      at = until;
    }
    void on_applied(LogIndex applied) {
      if (!index || applied < index) return;
      shown_until = std::max(shown_until, at);
      index = {};
    }
  };

  Source by_lease_;
  Source by_barrier_;
  Instant barrier_due_ = kNever;  // until the first pass
};

}  // namespace ram::node
