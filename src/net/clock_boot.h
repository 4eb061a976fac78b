// The system's clocks behind the door that base/clock.h makes.
//
// CLOCK_BOOTTIME counts while the machine is suspended: a lease that expired meanwhile is seen to
// have expired (docs/internals/read-leases.md).
//
// Thread-safe.
#pragma once

#include "base/clock.h"
#include "base/clock_reading.h"

namespace ram::net {

class BootClock final : public Clock {
 public:
  Instant now() const override;
  WallMs wall() const override;
  int64_t wall_us() const override;
  Duration raw() const override;
};

// All of this machine's clocks that could tell if one of them misbehaves.
ClockReading read_clocks();

// For how long the calling thread has run.
Duration thread_cpu_time();

}  // namespace ram::net
