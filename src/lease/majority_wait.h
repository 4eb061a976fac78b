// Waits until a span of time has passed on the clocks of a majority of the voters
// (docs/internals/read-leases.md R12.5).
//
// A node that has resumed from its disk may have moved to another machine. If its former machine is
// paused, the leases there do not end, however long this node's own clock runs. Any majority has a
// voter that has not moved, and that voter's clock stands still with theirs.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <span>

#include "base/clock.h"
#include "base/ids.h"

namespace ram::lease {

class MajorityWait {
 public:
  explicit MajorityWait(Duration span) : span_(span) {}

  // The clock of `voter` showed `time` after the wait began. Each incarnation has its own clock.
  void hear(NodeId voter, NodeId incarnation, Instant time) {
    if (time < Instant()) return;  // no clock shows that
    Readings& clock = clocks_[voter];
    if (clock.incarnation != incarnation) clock = {incarnation, time, time};
    clock.last = std::max(clock.last, time);
  }
  // `self` counts as done, because the caller waits on its own clock.
  bool is_over(std::span<const NodeId> voters, NodeId self) const {
    const auto has_waited = [&](NodeId voter) {
      const auto clock = clocks_.find(voter);
      return voter == self ||
             (clock != clocks_.end() && clock->second.last - clock->second.first >= span_);
    };
    return static_cast<size_t>(std::ranges::count_if(voters, has_waited)) > voters.size() / 2;
  }

 private:
  struct Readings {
    NodeId incarnation;
    Instant first, last;
  };

  Duration span_;
  std::map<NodeId, Readings> clocks_;
};

}  // namespace ram::lease
