// Why a handshake with a running node has failed lately: one side does not accept the other's
// secret, certificate or protocol. A timeout or a hang-up is no rejection, because a proxy in front
// of a dead node causes both.
//
// One thread.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "base/clock.h"

namespace ram::net {

class Rejection {
 public:
  // `attempt`: how long the next attempt may take.
  void note(Instant now, Duration attempt, std::string why) {
    why_ = std::move(why);
    until_ = now + kLasts + attempt;
  }
  void clear() { until_ = Instant::min(); }
  // Empty: there is none.
  std::string at(Instant now) const { return now < until_ ? why_ : std::string(); }

 private:
  // Longer than the longest pause between two attempts of a link.
  static constexpr Duration kLasts = std::chrono::seconds(30);

  std::string why_;
  Instant until_ = Instant::min();
};

}  // namespace ram::net
