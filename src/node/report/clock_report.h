// Logs problems with this machine's clocks (docs/internals/read-leases.md section 7).
//
// One thread.
#pragma once

#include "base/clock.h"
#include "base/log.h"
#include "lease/clock_watch.h"

namespace ram::node {

class ClockReport {
 public:
  // `lease_length` is the length of the leases that this node holds.
  void say(Instant now, const lease::ClockFinding& found, Duration lease_length, Log& log);

 private:
  Instant pause_said_ = Instant::min();
};

}  // namespace ram::node
