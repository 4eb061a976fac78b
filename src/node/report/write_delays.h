// Which members have recently made the leader's writes wait for a noticeable part of the time.
//
// The thresholds are those of the alert RamWritesWait. Its five-minute average can exceed the
// threshold only if at least one of the minutes does.
//
// One thread.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/peer/member_description.h"

namespace ram::node {

class WriteDelays {
 public:
  static constexpr int kPercentMax = 5;

  // `delayed_by` returns for how long the writes of `leader` have waited for a member so far, if
  // that is known.
  void look(Instant now, NodeId leader, const consensus::Configuration& members,
            FunctionRef<std::optional<Duration>(NodeId)> delayed_by) {
    const bool has_other_leader = std::exchange(leader_, leader) != leader;
    std::erase_if(seen_, [&](const auto& entry) { return members.find(entry.first) == nullptr; });
    for (const consensus::Server& server : members.servers) {
      Seen& seen = seen_[server.id];
      // A member that has restarted may have other options, or another machine.
      if (seen.incarnation != incarnation_of(server)) seen = {incarnation_of(server)};
      if (has_other_leader) seen.delay.reset();
      const std::optional<Duration> delay = delayed_by(server.id);
      if (!delay) continue;
      if (seen.delay && *delay - *seen.delay > kPeriod * kPercentMax / 100) {
        seen.slow_until = now + kLasts;
      }
      if (seen.delay && now < seen.period_end) continue;
      seen.delay = delay;
      seen.period_end = now + kPeriod;
    }
  }

  bool is_slow(Instant now, NodeId member) const {
    const auto found = seen_.find(member);
    return found != seen_.end() && now < found->second.slow_until;
  }

 private:
  static constexpr Duration kPeriod = std::chrono::minutes(1);
  static constexpr Duration kLasts = std::chrono::minutes(5);

  struct Seen {
    NodeId incarnation;
    std::optional<Duration> delay = std::nullopt;  // at the beginning of the period
    Instant period_end{};
    Instant slow_until = Instant::min();
  };

  std::map<NodeId, Seen> seen_;
  NodeId leader_;
};

}  // namespace ram::node
