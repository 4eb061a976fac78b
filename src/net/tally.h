// Rate-limits the logging of a repeated event. The first event is logged at once. Those of the next
// minute are logged as one count when that minute ends.
//
//   tally.add();
//   if (const uint64_t count = tally.take(now); count > 0) log.warning(...);
//
// Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/clock.h"

namespace ram::net {

class Tally {
 public:
  static constexpr Duration kEvery = std::chrono::minutes(1);

  void add() { ++untold_; }
  // Returns the number of events to log, or 0 if there are none or it is too early. Call it after
  // each add(), and at due().
  uint64_t take(Instant now) {
    if (untold_ == 0 || now < quiet_until_) return 0;
    quiet_until_ = now + kEvery;
    return std::exchange(untold_, 0);
  }
  // When take() next returns a count; kNever if no events are pending.
  Instant due() const { return untold_ == 0 ? kNever : quiet_until_; }

 private:
  uint64_t untold_ = 0;
  Instant quiet_until_ = Instant::min();
};

}  // namespace ram::net
