// What the log says about the wall-clock time of its last write.
//
// A leader stamps its wall clock into each record, and that clock may be wrong in either direction.
//
// A value.
#pragma once

#include <algorithm>

#include "base/clock.h"

namespace ram::machine {

struct WallStamps {
  WallMs highest{0};
  WallMs last{0};

  void add(WallMs stamp) {
    highest = std::max(highest, stamp);
    if (stamp != WallMs(0)) last = stamp;
  }
  // The highest stamp, so that a clock that was behind makes no outage look longer. But a stamp
  // that is still in the future is from a clock that was ahead.
  WallMs last_write(WallMs now) const { return highest <= now ? highest : last; }
};

}  // namespace ram::machine
