// Tracks how fresh local reads are: the latest time such that readers see every write acknowledged
// by then. It stays valid after the read lease has ended.
//
// While this node's lease holds, every acknowledged write is in its log
// (docs/internals/read-leases.md G2). So once the current log is visible, so is every write that
// has been acknowledged by now.
//
// One thread.
#pragma once

#include "base/clock.h"
#include "base/ids.h"
#include "lease/follower_lease.h"

namespace ram::node {

class Freshness {
 public:
  // Call it once in each pass. `last` is the last index of the log, `applied` is the last visible
  // one, and `leased` says whether this node's lease holds.
  void look(Instant now, LogIndex last, LogIndex applied, bool leased) {
    if (sample_.index && applied >= sample_.index) {
      shown_until_ = sample_.at;
      sample_ = {};
    }
    if (!sample_.index && leased) sample_ = {last, now};
  }
  // The log has been replaced.
  void restart() { sample_ = {}; }
  Instant shown_until() const { return shown_until_; }  // lease::kNoLease: not known

 private:
  struct Sample {
    LogIndex index;
    Instant at;
  };

  Sample sample_;  // the end of the log, sampled under a lease
  Instant shown_until_ = lease::kNoLease;
};

}  // namespace ram::node
