// Which members can acknowledge a write now (membership/obstacle.h).

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "node/membership/obstacle.h"
#include "node/persistence/disk_reports.h"
#include "node/report/reporter.h"

namespace ram::node {

// The leader judges by its own measurements. Any other node judges by the leader's reports, and
// without a leader by what each member says of itself.
Obstacle Reporter::obstacle_of(Instant now, const consensus::Server& member) const {
  const NodeId id = member.id;
  const bool is_self = id == node_.id();
  const bool is_measured = node_.leads() && !is_self;
  const bool is_reported = !node_.leads() && view_.is_catching_up(now, id);
  if (!is_reachable(id) || (is_measured && membership_.admission().silent(now, id))) {
    return Obstacle::kUnreachable;
  }
  if (is_self       ? node_.replica().installing()
      : is_measured ? availability_.needs_snapshot(id)
                    : is_reported && node_.no_quorum(now)) {
    return Obstacle::kSnapshot;
  }
  if (disk_state_of(node_, member, now) == DiskState::kFull) return Obstacle::kDiskFull;
  const auto slow = node_.slow_until().find(id);
  if (slow != node_.slow_until().end() && now < slow->second) return Obstacle::kDiskSlow;
  const bool is_behind = is_measured ? availability_.is_behind(now, id) : is_reported;
  return is_behind ? Obstacle::kBehind : Obstacle::kNone;
}

// The verdict knows only which voters are unreachable.
void Reporter::report_obstacles(Instant now, NodeStatus& status) const {
  // The leader's reports can be seconds old on a link that a snapshot fills.
  if (node_.replica().installing()) {
    status.failures_survived = 0;
    return;
  }
  const consensus::Configuration& members = node_.replica().latest();
  const size_t able = count_voters(members, [&](const consensus::Server& voter) {
    return obstacle_of(now, voter) == Obstacle::kNone;
  });
  status.failures_survived =
      std::min<uint64_t>(status.failures_survived, able - std::min(able, members.majority()));
}

}  // namespace ram::node
