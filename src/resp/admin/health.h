// Whether a node serves, in the words that Redis has for it: what PING, ROLE and INFO go by, and so
// the balancers, pools and monitors that decide by them where to send clients.
//
// Thread-safe: functions of what they are given.
#pragma once

#include <cstdint>

#include "ram/node.h"
#include "ram/status.h"

namespace ram::resp {

enum class Health : uint8_t {
  kServes,
  kLoads,   // it is not part of a cluster, or lacks a part of the state
  kCutOff,  // no majority can be reached
  kLeaves,  // it takes no writes any more; that may last, if nobody is there to let it go
};

Health health_of(const NodeStatus& status);

// Ok if it serves; else as its commands fail.
Status why_unwell(const NodeStatus& status);

}  // namespace ram::resp
