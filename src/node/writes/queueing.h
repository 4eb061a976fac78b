// How a write waits among the other writes of its node.
#pragma once

#include "base/clock.h"

namespace ram::node {

struct Queueing {
  // The write waits beyond its deadline until the node has applied none of its own writes for this
  // long.
  Duration patience{};
  // The write is sent before the ordinary writes that wait, so it must not depend on them.
  bool goes_ahead = false;
};

}  // namespace ram::node
