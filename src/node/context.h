// What a part of a node is handed to do its work: when it is, the engine, how to say something to
// others, and to people.
//
// Good for one call. One thread.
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
