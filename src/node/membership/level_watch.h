// Tracks for how long all members and joining nodes have supported their current common level.
//
// Every member updates this with each heartbeat, so the wait continues across leader changes. The
// cluster may use a level only after all nodes have supported it for long enough. A node that is
// upgraded on trial and then rolled back therefore does not lock older versions out. A new leader
// first waits for joining nodes to repeat their requests.
//
// One thread.
#pragma once

#include "base/clock.h"
#include "base/level.h"

namespace ram::node {

class LevelWatch {
 public:
  // `patience` is how long all nodes must have supported a level.
  explicit LevelWatch(Duration patience) : patience_(patience) {}

  // settled() returns level 0 until `time`.
  void hold_until(Instant time) { held_until_ = time; }
  // `common` is the highest level that all nodes support now.
  void look(Instant now, Level common) {
    if (common == common_) return;
    common_ = common;
    since_ = now;
  }
  // The level that the cluster may use.
  Level settled(Instant now) const {
    return now >= held_until_ && now - since_ >= patience_ ? common_ : kLevelZero;
  }

 private:
  Duration patience_;
  Level common_ = kLevelZero;
  Instant since_{};
  Instant held_until_{};
};

}  // namespace ram::node
