// Keeps the store's key usage (store/key_usage.h) up to date, and exchanges it with all members.
//
// The node that evicts is the one that writes, and it may see none of the reads. Touches are sent
// once and never acknowledged. They wait while memory is less than half full.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/clock.h"
#include "node/local_node.h"
#include "node/memory/memory_budget.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class UsageSharing {
 public:
  // Both outlive this.
  UsageSharing(LocalNode& node, const MemoryBudget& memory) : node_(node), memory_(memory) {}

  // Call turn() in each pass, and beat() with each heartbeat. Both require a replica.
  void turn() {
    if (is_on_ || memory_.policy() >= WhenFull::kAllKeysLru) [[unlikely]]
      update(/*is_heartbeat=*/false);
  }
  void beat() { update(/*is_heartbeat=*/true); }

  void on_message(Instant now, const Peer& from, const Heading& heading, const KeyTouches& told);

 private:
  void update(bool is_heartbeat);

  LocalNode& node_;
  const MemoryBudget& memory_;
  bool is_on_ = false;
  size_t sent_ = 0;              // touches, since the last heartbeat
  uint64_t writes_at_beat_ = 0;  // KeyUsage::writes() at the last heartbeat
};

}  // namespace ram::node
