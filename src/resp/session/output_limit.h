// Applies client-output-buffer-limit to one connection.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/clock.h"
#include "base/output_buffer_limits.h"

namespace ram::resp {

class OutputMeter {
 public:
  // Notes that `bytes` are unread now, and returns whether that breaks the limit.
  bool exceeds(const OutputBufferLimit& limit, size_t bytes, const Clock& clock) {
    if (limit.hard_bytes != 0 && bytes > limit.hard_bytes) return true;
    if (limit.soft_bytes == 0) return false;
    if (bytes <= limit.soft_bytes) {
      over_since_ = kNever;
      return false;
    }
    const Instant now = clock.now();
    over_since_ = std::min(over_since_, now);
    return now - over_since_ > limit.soft_time;
  }

 private:
  Instant over_since_ = kNever;  // since when it is above the soft limit
};

}  // namespace ram::resp
