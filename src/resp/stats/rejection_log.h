// Logs the clients that are refused at the connection limit, in at most one line a minute.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "net/tally.h"

namespace ram::resp {

class RejectionLog {
 public:
  // `log` outlives this.
  explicit RejectionLog(Log& log) : log_(log) {}

  // `clients_max` is the current limit.
  void add(Instant now, size_t clients_max) {
    clients_max_ = clients_max;
    tally_.add();
    sweep(now);
  }
  // Call it periodically.
  void sweep(Instant now) {
    const uint64_t refused = tally_.take(now);
    if (refused == 0) return;
    log_.warning(
        "refused clients: this node has reached --max-clients; close some, or spread them over "
        "more nodes clients_max=" +
        std::to_string(clients_max_) + " refused=" + std::to_string(refused));
  }

 private:
  Log& log_;
  size_t clients_max_ = 0;
  net::Tally tally_;
};

}  // namespace ram::resp
