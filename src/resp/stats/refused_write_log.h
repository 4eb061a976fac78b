// Logs the writes that are refused for lack of memory, in at most one line a minute.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "net/tally.h"

namespace ram::resp {

class RefusedWriteLog {
 public:
  // `log` outlives this.
  explicit RefusedWriteLog(Log& log) : log_(log) {}

  // Call it periodically, with the number of writes that were refused since the last call.
  void add(Instant now, uint64_t refused) {
    const std::lock_guard lock(mutex_);
    unlogged_ += refused;
    if (refused > 0) tally_.add();
    if (tally_.take(now) == 0) return;
    log_.warning(
        "refused writes: memory is full; delete keys, or raise --max-memory (CONFIG SET maxmemory) "
        "on all nodes refused=" +
        std::to_string(std::exchange(unlogged_, 0)));
  }

 private:
  Log& log_;
  std::mutex mutex_;
  uint64_t unlogged_ = 0;
  net::Tally tally_;
};

}  // namespace ram::resp
