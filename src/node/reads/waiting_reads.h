// The reads that wait at this node: for a read barrier (fences.h), or for a log entry that touches
// their keys (applied_waits.h).
//
// One thread.
#pragma once

#include <cstdint>

#include "base/clock.h"
#include "base/ids.h"
#include "node/core_options.h"
#include "node/reads/applied_waits.h"
#include "node/reads/fences.h"
#include "ram/status.h"

namespace ram::node {

class WaitingReads {
 public:
  using Done = FenceDone;

  // Counts the reads that could not be answered from memory at once.
  struct Counts {
    uint64_t asked = 0;   // sent a read barrier to the leader
    uint64_t waited = 0;  // waited for a log entry
    uint64_t refused = 0;
  };

  void refuse(const Status& why, const Done& done);
  // Waits until the leader has answered a read barrier, and its index is visible here. With
  // `quorum`, the leader must not answer from its lease.
  void ask(Instant deadline, bool quorum, Done done);
  // Waits until the entry at `index` is visible. `applied` is the last visible index.
  void wait(LogIndex index, LogIndex applied, Instant deadline, Done done);

  void on_applied(LogIndex applied) { entries_.on_applied(applied); }
  // The log was truncated after `last`.
  void forget_above(LogIndex last);
  // Ends the reads that are past their deadline. Returns the next deadline, or kNever.
  Instant expire(Instant now);
  void fail_all(const Status& why);

  bool waits_for_entries() const { return !entries_.empty(); }
  FenceAsker& asker() { return asker_; }
  const FenceAsker& asker() const { return asker_; }
  const Counts& counts() const { return counts_; }

 private:
  FenceAsker asker_;
  AppliedWaits entries_;
  Counts counts_;
};

}  // namespace ram::node
