// Decides when a group of scripts commits with one guard for a table instead of one for each key.
//
// Every node decodes and checks every guard, which costs about a third of applying a short script.
// A table's guard implies those of its keys, but any other write to the table fails it. So it is
// used only if nobody else has written to the table since this worker's last commit. Its failure is
// no conflict: the group runs again at once, with a guard for each key.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "api/detail.h"
#include "ram/attempt.h"
#include "ram/batch.h"

namespace ram::resp {

class TableGuards {
 public:
  // Call it after the attempt's last edit, and then commit it. `may_fail`: its jobs have time for a
  // second commit.
  void choose(Attempt& attempt, bool may_fail) {
    is_used_ = may_fail && commits_to_skip_ == 0 &&
               Detail::guard_unchanged_tables(attempt, last_revision_);
  }

  // Returns whether the commit has failed, and may have failed only for a table's guard.
  bool on_commit(const BatchResult& result) {
    last_revision_ = std::max(last_revision_, result.revision);
    if (commits_to_skip_ > 0) --commits_to_skip_;
    const bool has_failed = std::exchange(is_used_, false) && result.outcome != Outcome::kApplied;
    if (has_failed) commits_to_skip_ = kCommitsAfterFailure;
    return has_failed;
  }

  // So at most one group in this many pays a second round trip.
  static constexpr uint32_t kCommitsAfterFailure = 1'000;

 private:
  uint64_t last_revision_ = 0;
  uint32_t commits_to_skip_ = 0;
  bool is_used_ = false;  // by the commit under way
};

}  // namespace ram::resp
