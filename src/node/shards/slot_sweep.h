// Removes the keys outside a shard's range, which a split leaves on both sides.
//
// The leader scans the clients' tables, a few keys in each pass, and proposes ordinary removals. A
// removal names the revision that was seen, and the expiry of a hash field can change that. So the
// sweep is complete only after a scan that finds nothing.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/hash_slot.h"
#include "base/ids.h"
#include "node/local_node.h"
#include "node/shards/shard_log.h"
#include "node/writes/own_records.h"

namespace ram::node {

class SlotSweep {
 public:
  // The references outlive this object, and `own` ends its writes before this is destroyed.
  SlotSweep(LocalNode& node, ShardLog& log, OwnRecords& own) : node_(node), log_(log), own_(own) {}

  // Takes one step if `self` is marked as unswept, and wakes the node for the next. It starts over
  // when `self` or the term has changed. Once the sweep is complete, it clears the mark.
  // Requires: this node leads.
  void turn(Instant now);

 private:
  void begin_scan();
  void scan_some(SlotRange range);

  LocalNode& node_;
  ShardLog& log_;
  OwnRecords& own_;
  Term term_;
  Revision self_revision_;
  std::vector<std::string> tables_;  // still to be scanned, the last one first
  uint64_t cursor_ = 0;
  bool has_found_ = false;
  size_t in_flight_ = 0;                // transactions
  Instant resume_at_ = Instant::min();  // after a refusal
};

}  // namespace ram::node
