// Since when everybody, members and those that want to be, has understood as much as now.
//
// Every member looks with each heartbeat, so the wait goes on when the leader changes. What all
// have understood for long enough the cluster may use: a node that is only tried out, and taken
// back, then does not shut the others out. A new leader first waits for the nodes that want to join
// to ask again.
//
// One thread.
#pragma once

#include "base/clock.h"
#include "base/level.h"

namespace ram::node {

class LevelWatch {
 public:
  // `patience`: what is long enough.
  explicit LevelWatch(Duration patience) : patience_(patience) {}

  // Nothing is settled before `time`.
  void hold_until(Instant time) { held_until_ = time; }
  // `common`: what all understand now.
  void look(Instant now, Level common) {
    if (common == common_) return;
    common_ = common;
    since_ = now;
  }
  // What the cluster may use.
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
