// Logs problems with the clocks of this machine and of other members
// (docs/internals/read-leases.md section 7).
//
// One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "lease/clock_watch.h"
#include "lease/pause_witness.h"
#include "node/local_node.h"
#include "ram/node_status.h"

namespace ram::node {

// NodeStatus::clock_guard. For an unguarded node it says how to provide a guard.
std::string describe_guard(const LocalNode& node, const lease::PauseWitness& witness);

class ClockReport {
 public:
  // `lease_length` is the length of the leases that this node holds.
  void say(Instant now, const lease::ClockFinding& found, Duration lease_length, Log& log);
  void say_paused(Instant now, const lease::Pause& pause, Log& log);
  // Says when reads ask the leader for lack of a guard, and when they are local again. `why` is the
  // node's present reason for having no lease.
  void follow_reads(Instant now, NoLease why, const LocalNode& node,
                    const lease::PauseWitness& witness);
  // The clock of the member `name` has missed that much time.
  void say_stalled(Instant now, const std::string& name, Duration missed, Log& log);
  uint64_t stalls() const { return stalls_; }

 private:
  Instant pause_said_ = Instant::min();
  Instant machine_pause_said_ = Instant::min();
  NoLease said_ = NoLease::kHolds;
  NoLease why_ = NoLease::kHolds;
  Instant why_since_{};
  std::map<std::string, Instant> stall_said_;  // recently, by the member's name
  uint64_t stalls_ = 0;
};

}  // namespace ram::node
