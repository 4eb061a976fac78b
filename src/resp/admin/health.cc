#include "resp/admin/health.h"

#include <string>

namespace ram::resp {

Health health_of(const NodeStatus& status) {
  switch (status.state) {
    case NodeState::kOk:
      return Health::kServes;
    case NodeState::kNoQuorum:
      return Health::kCutOff;
    case NodeState::kLeaving:
      // A leader hands over first, and takes writes until then.
      return status.role == NodeRole::kLeader ? Health::kServes : Health::kLeaves;
    case NodeState::kJoining:
      break;
  }
  // Between two leaders a voter has all it needs: commands wait for the next one, and are answered.
  const bool elects = status.role == NodeRole::kFollower && status.leader.empty();
  return elects || status.role == NodeRole::kLeader ? Health::kServes : Health::kLoads;
}

Status why_unwell(const NodeStatus& status) {
  const std::string why = status.waiting_for.empty() ? "" : "; waiting: " + status.waiting_for;
  switch (health_of(status)) {
    case Health::kServes:
      break;
    case Health::kLoads:
      return Status::joining("this node is joining the cluster" + why);
    case Health::kCutOff:
      return Status::unavailable("this node reaches no majority" + why);
    case Health::kLeaves:
      return Status::unavailable("this node is leaving the cluster" + why);
  }
  return {};
}

}  // namespace ram::resp
