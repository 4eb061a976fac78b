// The memory limit as this node applies it, and eviction.
//
// In a cache (--when-full), a node whose writes took the data over the limit evicts keys until the
// data fits again. It evicts for what was applied, never for what was requested. Each removal is
// conditional on the revision of its key, so it never takes a key that was written meanwhile.
//
// With expire-first all nodes choose the same keys, which does no harm. With the other policies
// their samples differ, so each node evicts only its share of the excess at a time.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "base/level.h"
#include "base/log.h"
#include "base/memory_shares.h"
#include "base/random.h"
#include "consensus/configuration.h"
#include "node/memory/memory_gate.h"
#include "node/memory/memory_limit.h"
#include "node/memory/oldest_keys.h"
#include "ram/node_status.h"
#include "ram/options.h"
#include "store/store.h"
#include "value/answer.h"

namespace ram::node {

class MemoryBudget {
 public:
  // `bytes_max`: the limit that this node, `self`, starts with.
  MemoryBudget(NodeId self, size_t bytes_max, WhenFull when_full)
      : self_(self),
        started_with_(bytes_max),
        when_full_(when_full),
        limit_{.bytes = bytes_max, .whose = {}},
        random_(self.value) {}

  // Call with each heartbeat.
  void look(const consensus::Configuration& members, const store::Store& store, Log& log);
  // Call after look().
  void look_for_silent_limit(const consensus::Configuration& members, const store::Store& store,
                             FunctionRef<bool(NodeId)> is_reachable);
  // Whether the limit would be higher without the unreachable members.
  bool is_limit_silent() const { return is_limit_silent_; }
  void set_shares(const MemoryShares& shares);
  const MemoryLimit& limit() const { return limit_; }
  // The eviction policy that was set for the cluster at run time, or else the one that this node
  // started with.
  WhenFull policy() const { return when_full_; }
  bool has_cluster_policy() const { return has_cluster_policy_; }
  // This node's own limit, which may be higher than the cluster's.
  size_t own_limit(const store::Store& store) const {
    return limit_set_by(self_, store).value_or(described_limit_);
  }
  // Sets the fields about the limit and about system data. `members` is null before joining.
  void report(const consensus::Configuration* members, const store::Store& store,
              NodeStatus& status) const;

  // The size up to which the gate admits all writes. It is 0 until a new limit has been read.
  size_t known_limit(const store::Store& store) const;
  // Returns the gate for the writes that are sent in this pass.
  MemoryGate gate(Instant now, const consensus::Configuration& members, const store::Store& store,
                  Log& log);

  // This node's pending writes.
  struct Writes {
    size_t waiting_bytes = 0;
    bool are_in_flight = false;
  };
  // Call in each pass, before gate(). Returns a transaction that evicts keys, to be sent at once;
  // empty if none is needed or possible, or one is in flight.
  std::string next_eviction(const store::Store& store, const Writes& writes);
  // Whether this node is a cache that has to evict.
  bool must_evict(const store::Store& store) const {
    return when_full_ != WhenFull::kRefuse && may_have_to_evict_ &&
           store.memory_bytes() - store.limbo_bytes() > limit_.bytes;
  }
  // The eviction has ended. `reply` is null if it may have had no effect.
  void on_evicted(const value::Reply* reply);

 private:
  void follow(const consensus::Configuration& members, const store::Store& store, Log& log);
  void follow_description(const consensus::Configuration& members, const store::Store& store,
                          Log& log);
  void follow_policy(const store::Store& store, Log& log);
  void warn(size_t bytes, Log& log);
  // Samples the store, which also updates pinned_bytes_.
  OldestKeys sample(const store::Store& store, size_t bytes);

  const NodeId self_;
  const size_t started_with_;
  // Higher than started_with_ while that does not apply (memory_limit.h).
  size_t described_limit_ = started_with_;
  bool has_warned_of_option_ = false;
  WhenFull when_full_;
  bool has_cluster_policy_ = false;
  MemoryLimit limit_;
  bool is_limit_silent_ = false;
  Revision limits_changed_at_;  // its value when limit_ was computed
  bool nearly_full_ = false;    // a warning has been logged
  // This node has written, or the limit has changed, since the data was last seen to fit.
  bool may_have_to_evict_ = false;
  size_t evicting_bytes_ = 0;  // what the eviction in flight frees; 0 if there is none
  uint64_t evicted_keys_ = 0;
  size_t members_ = 1;
  size_t old_versions_max_ = SIZE_MAX;
  Instant waits_for_readers_until_ = kNever;  // set while there are too many old versions
  bool may_evict_ = true;                     // false in import mode
  // For policies that sample: the data that cannot be evicted, as estimated at that revision.
  size_t pinned_bytes_ = 0;
  Revision sampled_at_;
  Revision found_nothing_at_;  // so that refused writes do not repeat a futile search
  Random random_;
};

}  // namespace ram::node
