// Which members have recently made the leader's writes wait for a noticeable part of the time.
//
// The thresholds are those of the alert RamWritesWait. Its five-minute average can exceed the
// threshold only if at least one of the minutes does.
//
// One thread.
#pragma once

#include <chrono>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "consensus/configuration.h"

namespace ram::node {

class WriteDelays {
 public:
  static constexpr int kPercentMax = 5;

  // `delayed_by` returns for how long writes have waited for a member so far.
  void look(Instant now, const consensus::Configuration& members,
            FunctionRef<Duration(NodeId)> delayed_by) {
    if (now < next_look_) return;
    next_look_ = now + kPeriod;
    std::map<NodeId, Seen> all;
    for (const consensus::Server& server : members.servers) {
      Seen seen{.delay = delayed_by(server.id)};
      if (const auto before = seen_.find(server.id); before != seen_.end()) {
        const bool is_slow = seen.delay - before->second.delay > kPeriod * kPercentMax / 100;
        seen.slow_until = is_slow ? now + kLasts : before->second.slow_until;
      }
      all.emplace(server.id, seen);
    }
    seen_ = std::move(all);
  }

  bool is_slow(Instant now, NodeId member) const {
    const auto found = seen_.find(member);
    return found != seen_.end() && now < found->second.slow_until;
  }

 private:
  static constexpr Duration kPeriod = std::chrono::minutes(1);
  static constexpr Duration kLasts = std::chrono::minutes(5);

  struct Seen {
    Duration delay{};
    Instant slow_until = Instant::min();
  };

  std::map<NodeId, Seen> seen_;
  Instant next_look_ = Instant::min();
};

}  // namespace ram::node
