// Keeps the watchdog of this process (base/watchdog.h) informed of the members' addresses, and
// notices when it has died or has reported a crash. Does nothing in a process without one.
//
// Loop thread only.
#pragma once

#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "node/node_core.h"

namespace ram::node {

class PeerLinks;

class WatchdogContact {
 public:
  // Call after each turn of `core`. Does not return if the watchdog has reported a crash.
  void turn(Instant now, const NodeCore& core, const PeerLinks& links, Log& log);

 private:
  Instant next_update_{};
  LogIndex configuration_;     // as of the last update
  bool is_announced_ = false;  // the log has said whether a crash will be reported
};

}  // namespace ram::node
