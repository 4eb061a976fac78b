// Rate-limited logging of connections that do not come from a peer. Anyone who can reach the port
// can open any number of them, and must not be able to fill the log.
//
// The same message about the same host is logged once an hour, with a count of its repeats. Of
// distinct messages, the first few are logged at once, then about one a minute.
//
// Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "net/address.h"

namespace ram::net {

class StrangerLog {
 public:
  static constexpr size_t kAtOnce = 32;
  static constexpr Duration kEach = std::chrono::minutes(1);
  static constexpr Duration kSameAgain = std::chrono::hours(1);

  // `log` outlives this.
  explicit StrangerLog(Log& log) : log_(log) {}

  // Logs "connection from ENDPOINT closed: WHY", if the rate limit allows it.
  void closed(Instant now, const Endpoint& from, std::string_view why);

 private:
  struct Told {
    Instant quiet_until;
    uint64_t again = 0;  // repeats since it was logged
  };

  bool may_log_line(Instant now);

  Log& log_;
  std::map<std::string, Told> told_;  // bounded by what may_log_line() allows in two hours
  size_t left_ = kAtOnce;
  Instant refilled_at_ = Instant::min();
  uint64_t untold_ = 0;  // distinct messages suppressed since the last line
};

}  // namespace ram::net
