// For how long the reservations of each node have held back writes in the last minute.
//
// A value.
#pragma once

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>

#include "base/clock.h"
#include "base/ids.h"

namespace ram::node {

class RecentReservations {
 public:
  static constexpr Duration kPeriod = std::chrono::minutes(1);

  // A reservation has ended now.
  void add(Instant now, NodeId holder, Duration length) {
    if (seconds_.empty() || now >= seconds_.back().start + std::chrono::seconds(1)) {
      seconds_.push_back({now, {}});
    }
    seconds_.back().held[holder] += length;
    while (now >= seconds_.front().start + kPeriod) seconds_.pop_front();
  }

  Duration held_by(Instant now, NodeId holder) const {
    Duration sum{};
    for (const Second& second : seconds_) {
      const auto found = second.held.find(holder);
      if (found != second.held.end() && now < second.start + kPeriod) sum += found->second;
    }
    return std::min(sum, kPeriod);
  }

 private:
  struct Second {
    Instant start;
    std::map<NodeId, Duration> held;
  };

  std::deque<Second> seconds_;
};

}  // namespace ram::node
