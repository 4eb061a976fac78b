// Ends a client's turn by the clock. Its other budgets count requests and replies, and miss a read
// that visits thousands of elements for a short reply, such as SINTERCARD or SSCAN with MATCH.
//
// Not thread-safe. Borrows the clock.
#pragma once

#include <chrono>
#include <cstddef>

#include "base/clock.h"

namespace ram::resp {

class TurnTimer {
 public:
  explicit TurnTimer(const Clock& clock) : clock_(clock) {}

  // Call it once for each command. It reads the clock only now and then, and never in a short turn.
  bool is_over() {
    if (++commands_ % kCommandsPerLook != 0) return false;
    const Instant now = clock_.now();
    if (commands_ == kCommandsPerLook) end_ = now + kTurnMax;
    return now > end_;
  }

 private:
  static constexpr size_t kCommandsPerLook = 8;
  static constexpr Duration kTurnMax = std::chrono::milliseconds(2);

  const Clock& clock_;
  size_t commands_ = 0;
  Instant end_;
};

}  // namespace ram::resp
