// The memory, CPU and disk that the members use, as they last reported them.
//
// One thread.
#pragma once

#include <map>

#include "base/clock.h"
#include "node/report/resource_report.h"

namespace ram::node {

class ResourceView {
 public:
  // True once a second, when the figures are to be sent.
  bool take_turn(Instant now) {
    if (now < next_turn_) return false;
    next_turn_ = now + std::chrono::seconds(1);
    std::erase_if(known_, [now](const auto& one) { return now - one.second.at > kKept; });
    return true;
  }

  void update(Instant now, const Resources& figures) { known_[figures.member] = {figures, now}; }

  // Null: `member` has reported nothing of late.
  const Resources* of(NodeId member) const {
    const auto found = known_.find(member);
    return found == known_.end() ? nullptr : &found->second.figures;
  }

 private:
  static constexpr Duration kKept = std::chrono::seconds(5);

  struct Known {
    Resources figures;
    Instant at;
  };

  std::map<NodeId, Known> known_;
  Instant next_turn_{};
};

}  // namespace ram::node
