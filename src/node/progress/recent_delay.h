// The sum of the delays within a sliding window.
//
// A value. Delays do not overlap and have a least length, which bounds their number.
#pragma once

#include <vector>

#include "base/clock.h"

namespace ram::node {

class RecentDelay {
 public:
  void add(Instant ended, Duration length) { delays_.push_back({ended, length}); }
  void clear() { delays_.clear(); }
  // Forgets the delays that ended before `start`, and sums the others.
  Duration since(Instant start) {
    std::erase_if(delays_, [start](const Delay& delay) { return delay.ended < start; });
    Duration sum{};
    for (const Delay& delay : delays_) sum += delay.length;
    return sum;
  }

 private:
  struct Delay {
    Instant ended;
    Duration length;
  };

  std::vector<Delay> delays_;
};

}  // namespace ram::node
