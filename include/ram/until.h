// Until: when a key expires, either after a duration (a TTL) or at a wall-clock time.
//
//   locks.expire("job", 30s);
//   offers.expire("spring", std::chrono::sys_days{2027y / 6 / 1});
//
// Times are rounded up to whole milliseconds, so no key expires early. Durations are measured in
// cluster time, a clock that cannot be set, and that stands still while all nodes are down. A
// wall-clock time is converted to cluster time once, using the clock of the leader at that time.
//
// Until is a value type.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "ram/export.h"

namespace ram {

// The TTL of a key that never expires.
inline constexpr std::chrono::nanoseconds kForever = std::chrono::nanoseconds::max();

// When an existing key expires.
struct Ending {
  // The remaining TTL; at least 1 ms as long as the key exists.
  std::chrono::milliseconds left{};
  // The wall-clock expiry time, as requested or as computed when the TTL was set. For display:
  // setting a clock later does not change when the key expires.
  std::chrono::sys_time<std::chrono::milliseconds> at;
  // The expiry time in cluster time. Until uses it to give another key exactly the same expiry.
  std::chrono::milliseconds cluster_time{};
};

class Until {
 public:
  // Expires at the same time as another key, to the millisecond.
  constexpr Until(const Ending& same)  // NOLINT: implicit on purpose
      : ms_(same.left.count()), same_(same) {}
  template <class Rep, class Period>
  constexpr Until(std::chrono::duration<Rep, Period> after)  // NOLINT: implicit on purpose
      : ms_(round_up(after)) {}
  template <class Duration>
  constexpr Until(std::chrono::sys_time<Duration> at)  // NOLINT: implicit on purpose
      : ms_(round_up(at.time_since_epoch())), is_wall_(true) {}

  // The duration from now or, if is_wall(), the time since the Unix epoch.
  constexpr std::chrono::milliseconds time() const { return std::chrono::milliseconds(ms_); }
  constexpr bool is_wall() const { return is_wall_; }
  // The Ending that this was constructed from, if any.
  constexpr const std::optional<Ending>& same() const { return same_; }

 private:
  // Saturates at the limits of int64_t.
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

// The condition under which a key is given a new expiry time. A key without a TTL counts as
// expiring later than any other.
enum class EndRule : uint8_t {
  kAlways,
  kIfNone,         // the key has no TTL
  kIfSome,         // the key has a TTL
  kIfLater,        // the new expiry is later than the current one
  kIfEarlier,      // the new expiry is earlier than the current one
  kIfSomeEarlier,  // the key has a TTL, and the new expiry is earlier
};

}  // namespace ram
