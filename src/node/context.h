// The arguments that most parts of a node need: the current time, the timeouts, the Raft replica,
// the links to the peers, and the log for operators.
//
// A Context is valid for one call. One thread.
#pragma once

#include "base/clock.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "consensus/replica.h"
#include "node/peer/peers.h"

namespace ram::node {

struct Context {
  Instant now;
  const Timeouts& timeouts;  // the cluster's
  consensus::Replica& replica;
  Peers& peers;
  Log& log;
};

}  // namespace ram::node
