// How much time the next commit needs, by the last ones. One that is sent with less may well be
// under way at its deadline, and then nobody knows what became of it.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/clock.h"

namespace ram {

class RoundTrips {
 public:
  // One slow commit among quick ones does not count: it has waited for a failover, most likely.
  void note(Duration took) {
    slowest_ = std::max(std::min(took, previous_), slowest_ - slowest_ / 4);
    previous_ = took;
  }

  // For who had `patience` in all. Something even after quick ones, as a processor may be
  // elsewhere; and one that was very slow does not take all.
  Duration needed(Duration patience) const {
    constexpr int kFew = 4;
    constexpr Duration kElsewhere = std::chrono::milliseconds(100);
    const Duration least = std::min(patience / 10, kElsewhere);
    return std::min(std::max(kFew * slowest_, least), patience / 2);
  }

 private:
  Duration slowest_{};  // of the last few
  Duration previous_ = Duration::max();
};

}  // namespace ram
