// Applies client-output-buffer-limit to one connection, and logs the connections that it closes.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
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

// Logs the closed clients in one line a second, because there may be thousands.
class SlowClientLog {
 public:
  void add(bool is_subscriber, std::string_view address, size_t unsent) {
    Closed& closed = is_subscriber ? subscribers_ : others_;
    ++closed.count;
    closed.last = std::string(address) + " unsent=" + std::to_string(unsent);
  }

  // Each second or so.
  void sweep(Log& log) {
    const auto write = [&log](const Closed& closed, const std::string& who, const std::string& what,
                              const std::string& type) {
      if (closed.count == 0) return;
      log.warning("closed " + who + "=" + std::to_string(closed.count) + " that did not read " +
                  what + ", the last one client=" + closed.last +
                  "; to allow more, raise client-output-buffer-limit for the class " + type);
    };
    write(std::exchange(subscribers_, {}), "subscribers", "what they subscribed to", "pubsub");
    write(std::exchange(others_, {}), "clients", "their replies", "normal");
  }

 private:
  struct Closed {
    size_t count = 0;
    std::string last;
  };

  Closed subscribers_;
  Closed others_;
};

}  // namespace ram::resp
