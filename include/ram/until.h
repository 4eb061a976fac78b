// Until: when a key is to end, after a time or at one of the wall clock.
//
//   locks.expire("job", 30s);
//   offers.expire("spring", std::chrono::sys_days{2027y / 6 / 1});
//
// In whole milliseconds, rounded up: nothing ends early. After a time means by a clock that runs
// only while the cluster has a leader, and that nobody sets. A time of the wall clock is turned
// into that once, by the clock of the node that leads then.
//
// A value.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "ram/export.h"

namespace ram {

// For ever: how long a key stays that has no end.
inline constexpr std::chrono::nanoseconds kForever = std::chrono::nanoseconds::max();

// When a key ends.
struct Ending {
  // How long it stays yet; at least 1 ms while it is there.
  std::chrono::milliseconds left{};
  // By the wall clock: as it was asked for, or as it looked when it was set. For people; no clock
  // that is set afterwards moves the end itself.
  std::chrono::sys_time<std::chrono::milliseconds> at;
  // By the clock that ends follow: for Until, which gives another key the very same.
  std::chrono::milliseconds cluster_time{};
};

class Until {
 public:
  // When another key ends, to the millisecond.
  constexpr Until(const Ending& same)  // NOLINT: implicit on purpose
      : ms_(same.left.count()), same_(same) {}
  template <class Rep, class Period>
  constexpr Until(std::chrono::duration<Rep, Period> after)  // NOLINT: implicit on purpose
      : ms_(round_up(after)) {}
  template <class Duration>
  constexpr Until(std::chrono::sys_time<Duration> at)  // NOLINT: implicit on purpose
      : ms_(round_up(at.time_since_epoch())), is_wall_(true) {}

  // From now on; of the wall clock: since 1970.
  constexpr std::chrono::milliseconds time() const { return std::chrono::milliseconds(ms_); }
  constexpr bool is_wall() const { return is_wall_; }
  // Another key's, if it is that.
  constexpr const std::optional<Ending>& same() const { return same_; }

 private:
  // What is beyond 64 bits stays at their end.
  template <class Time>
  static constexpr int64_t round_up(Time time) {
    using Ms = std::chrono::milliseconds;
    const std::chrono::duration<long double, std::milli> wide = time;
    if (!(wide < Ms::max())) return Ms::max().count();
    if (wide < Ms::min()) return Ms::min().count();
    return std::chrono::ceil<Ms>(time).count();
  }

  int64_t ms_;
  bool is_wall_ = false;
  std::optional<Ending> same_;
};

// On what it depends whether a key is given an end. One that has none ends later than any other.
enum class EndRule : uint8_t {
  kAlways,
  kIfNone,         // it has no end
  kIfSome,         // it has one
  kIfLater,        // the new end is later than the one it has
  kIfEarlier,      // the new end is earlier
  kIfSomeEarlier,  // it has one, and the new one is earlier
};

}  // namespace ram
