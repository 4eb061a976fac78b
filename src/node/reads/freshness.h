// Until when readers see all that was acknowledged, whether or not there is a lease now.
//
// While our lease holds, all that was acknowledged is in our log (docs/internals/read-leases.md
// G2): once what is in it now is visible, so is all that was acknowledged by now.
//
// One thread.
#pragma once

#include "base/clock.h"
#include "base/ids.h"
#include "lease/follower_lease.h"

namespace ram::node {

class Freshness {
 public:
  // Once in each pass. `last` is in the log, `applied` visible; `leased`: our lease holds.
  void look(Instant now, LogIndex last, LogIndex applied, bool leased) {
    if (sample_.index && applied >= sample_.index) {
      shown_until_ = sample_.at;
      sample_ = {};
    }
    if (!sample_.index && leased) sample_ = {last, now};
  }
  // The log is another.
  void restart() { sample_ = {}; }
  Instant shown_until() const { return shown_until_; }  // lease::kNoLease: not known

 private:
  struct Sample {
    LogIndex index;
    Instant at;
  };

  Sample sample_;  // of the log, under a lease
  Instant shown_until_ = lease::kNoLease;
};

}  // namespace ram::node
