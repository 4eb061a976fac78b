// Decides how much of the log a node keeps.
//
// The *floor* is the index up to which every member, reachable or not, has the log, and no snapshot
// transfer claims it (log_claims.h). A node keeps the log from there on, up to its bound, and
// otherwise only a short tail. The leader sends the floor to all members, so that the next leader
// still has what a lagging member needs.
//
// A wrong floor can cost a snapshot, but never a write, because only applied entries are forgotten.
//
// One thread.
#pragma once

#include "base/ids.h"
#include "consensus/entry_log.h"
#include "consensus/replica.h"
#include "node/core_options.h"

namespace ram::node {

class LogFloor {
 public:
  // The floor. While it is unknown, this returns no index, and the log is kept up to its bound.
  LogIndex index() const { return index_; }

  // At the leader. The log after `claimed` is needed for transfers.
  void measure(const consensus::Replica& replica, LogIndex claimed);
  // At a follower. A leader that does not know the floor leaves the last one in force.
  void hear(LogIndex told) {
    if (told) index_ = told;
  }

  // False: kept_after() has nothing to forget. Cheap enough for every pass.
  bool may_forget(const consensus::EntryLog& log, const CoreLimits& limits) const {
    if (is_full(log, limits)) return true;
    return (log.size() > limits.short_log_entries || log.bytes() > limits.short_log_bytes) &&
           index_ > log.first();
  }
  // The last entry to discard, or the log's offset if too few entries would be discarded.
  LogIndex kept_after(const consensus::Replica& replica, const CoreLimits& limits,
                      LogIndex claimed) const;

 private:
  static bool is_full(const consensus::EntryLog& log, const CoreLimits& limits) {
    return log.size() > limits.log_entries || log.bytes() > limits.log_bytes;
  }

  LogIndex index_;
};

}  // namespace ram::node
