// Ttl: a key's time to live, in one spelling for every call that takes one.
//
//   sessions.put("bob", "token", ram::Ttl(30min));
//   sessions.expire("bob", ram::Ttl(1h));
//   batch.put(sessions, "bob", "token", ram::Ttl(30min));
//
// It does not convert to a duration, so it cannot end up as a timeout. It is rounded up to whole
// milliseconds. kForever, or anything longer, means that the key does not expire.
//
// Immutable.
#pragma once

#include <chrono>

#include "ram/options.h"
#include "ram/until.h"

namespace ram {

class Ttl {
 public:
  template <class Rep, class Period>
  constexpr explicit Ttl(std::chrono::duration<Rep, Period> time) : time_(clamp(time)) {}

  constexpr operator Until() const { return time_; }  // NOLINT: implicit on purpose
  constexpr operator WriteOptions() const {           // NOLINT: implicit on purpose
    return {.timeout = std::nullopt, .time_to_live = time_, .owner = nullptr};
  }

 private:
  // Nanoseconds overflow after 292 years.
  static constexpr std::chrono::nanoseconds clamp(Until until) {
    constexpr auto kLongest = std::chrono::floor<std::chrono::milliseconds>(kForever);
    if (until.time() > kLongest) return kForever;
    return until.time() < -kLongest ? -kLongest : until.time();
  }

  std::chrono::nanoseconds time_;
};

}  // namespace ram
