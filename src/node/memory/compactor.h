// Decides when the store is compacted (store/compaction.h), and paces the steps.
//
// A compaction pass starts on MEMORY PURGE, or when it would free a good part of the memory. It
// starts after a delay, because the holes left by a burst of deletes often fill or empty by
// themselves. Near a memory ceiling it starts at once, and writes trigger further steps
// (store/compaction_ceiling.h).
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstddef>

#include "base/clock.h"
#include "node/listeners/listeners.h"
#include "node/local_node.h"
#include "store/compaction.h"
#include "store/compaction_ceiling.h"

namespace ram::node {

class Compactor {
 public:
  // Both outlive this.
  Compactor(LocalNode& node, Listeners& listeners)
      : node_(node), listeners_(listeners), status_(node.slot().compaction_status()) {}

  // Sets the target maximum of StoreSlot::held_bytes(), or SIZE_MAX for none. Call it before each
  // beat().
  void set_ceiling(size_t held_bytes) { ceiling_.set(held_bytes); }
  // Call it with each heartbeat.
  void beat(Instant now);
  // Call it once in each turn, after records were applied. Like a write, it invalidates what
  // Store::find() has returned.
  void after_apply(Instant now) {
    if (ceiling_.is_set()) keep_below_ceiling(now);
  }
  // A request waits for the end of the running pass, which may have missed some blocks.
  Instant next_deadline() const {
    // relaxed: whoever requests a pass then wakes the loop through its mailbox.
    const bool starts = status_.is_requested.load(std::memory_order_relaxed) && !is_running();
    return starts ? Instant::min() : next_step_;
  }
  // Requires: now >= next_deadline().
  void on_time(Instant now);

 private:
  bool is_running() const { return next_step_ != kNever; }
  void start(Instant now);
  void keep_below_ceiling(Instant now);
  void step(size_t budget);
  void end_if_finished();

  LocalNode& node_;
  Listeners& listeners_;
  store::CompactionStatus& status_;
  store::CompactionCeiling ceiling_;
  Instant next_step_ = kNever;
  // Since when a pass has been worthwhile, and the memory of the store then.
  Instant worthwhile_since_ = kNever;
  size_t held_bytes_then_ = 0;
  int passes_in_a_row_ = 0;  // consecutive passes after which another was still worthwhile
};

}  // namespace ram::node
