// Admission control for memory: whether this node's next write is sent, waits, or fails with OOM.
//
// A node knows the applied data and its own writes in flight, but not those of other nodes. So each
// member may have only a *window* of bytes in flight, or one larger write. All windows together are
// a sixteenth of the limit, and that bounds the overshoot.
//
// Far from the limit, a write is charged its upper bound, which needs no lookup. Near the limit its
// net growth decides (growth.h), so a write that does not grow the data is always sent. A write is
// refused only when no write in flight may have been overestimated; until then it waits. A write
// that also removes elements first gets a dry run, which shows how much it frees.
//
// A cache admits a write if evicting keys can make room. The eviction follows the write
// (memory_budget.h), so only real growth evicts.
//
// A gate is valid until the store changes. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/memory/memory_limit.h"
#include "ram/options.h"
#include "ram/status.h"
#include "store/store.h"

namespace ram::node {

// What writes are expected to do to the size of the data, in bytes.
struct Footprint {
  int64_t bound = 0;  // the most that they can add
  int64_t grows = 0;  // the estimated net growth of those that grow it
  int64_t frees = 0;  // the same for those that shrink it

  void add(const Footprint& other, int64_t times = 1) {
    bound += times * other.bound;
    grows += times * other.grows;
    frees += times * other.frees;
  }
};

class MemoryGate {
 public:
  struct Rules {
    size_t members = 1;
    WhenFull when_full = WhenFull::kRefuse;
    bool may_evict = true;               // false in import mode
    size_t pinned_bytes = 0;             // with sampling: the data that cannot be evicted
    size_t evicting_bytes = 0;           // what this node's eviction in flight frees
    size_t old_versions_max = SIZE_MAX;  // bounded only if memory is tight
    bool waits_for_readers = false;      // beyond that bound, writes wait instead of failing
    bool is_limit_silent = false;        // only unreachable members have so low a limit
  };
  enum class Action : uint8_t {
    kSend,
    kWait,
    kNeedsDryRun,
    kDataIsFull,
    kRepliesAreFull,
    kOldVersionsAreFull
  };
  struct Verdict {
    Action action = Action::kSend;
    Footprint footprint = {};
  };

  // `store` and `limit` outlive the gate.
  MemoryGate(const store::Store& store, const MemoryLimit& limit, const Rules& rules);

  // `allow_oom`: see Batch::allow_oom(). A write that waits can go on once one of this node's
  // writes in flight, or its eviction, has been applied, or once a reader has ended.
  Verdict judge(std::string_view transaction, bool allow_oom, Footprint in_flight) const;
  // The same for a caller that knows growth_bound_of() the transaction.
  Verdict judge(std::string_view transaction, int64_t bound, bool allow_oom,
                Footprint in_flight) const;
  // Decides on a write that got kNeedsDryRun. Cost: as much as applying it.
  Verdict judge_by_dry_run(std::string_view transaction, Footprint in_flight) const;
  // Requires: `action` says what is full.
  Status refusal(Action action) const;
  bool has_too_many_old_versions() const { return has_too_many_old_versions_; }

 private:
  Verdict judge_by_growth(std::string_view transaction, int64_t bound, bool allow_oom,
                          const Footprint& in_flight, bool may_dry_run) const;
  std::string_view why_nothing_is_evicted() const;

  const store::Store& store_;
  const MemoryLimit& limit_;
  Rules rules_;
  int64_t data_;
  int64_t ceiling_;  // the limit, plus what can be evicted
  int64_t window_;
  int64_t window_when_over_;  // keeps the writes of all nodes slower than the eviction
  int64_t replies_room_;
  bool is_far_over_;  // over the limit by more than the windows explain
  bool has_too_many_old_versions_;
};

}  // namespace ram::node
