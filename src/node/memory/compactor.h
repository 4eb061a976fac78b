// Decides when the store is compacted (store/compaction.h), and paces the steps.
//
// A pass starts on MEMORY PURGE, or when it would give back a good part of the memory. It does not
// start at once, because the holes of a burst of deletes often fill or empty by themselves.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstddef>

#include "base/clock.h"
#include "node/listeners/listeners.h"
#include "node/local_node.h"
#include "store/compaction.h"

namespace ram::node {

class Compactor {
 public:
  // Both outlive this.
  Compactor(LocalNode& node, Listeners& listeners)
      : node_(node), listeners_(listeners), status_(node.slot().compaction_status()) {}

  // With each heartbeat.
  void beat(Instant now);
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
  void step(size_t budget);

  LocalNode& node_;
  Listeners& listeners_;
  store::CompactionStatus& status_;
  Instant next_step_ = kNever;
  // Since when a pass has been worthwhile, and the memory of the slabs then.
  Instant worthwhile_since_ = kNever;
  size_t held_bytes_then_ = 0;
  int passes_in_a_row_ = 0;  // after which another was still worthwhile
};

}  // namespace ram::node
