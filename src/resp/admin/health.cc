#include "resp/admin/health.h"

#include <string>

namespace ram::resp {
namespace {

std::string_view state_reason(const NodeStatus& status) {
  switch (status.state) {
    case NodeState::kOk:
      return "";
    case NodeState::kNoQuorum:
      return "no quorum";
    case NodeState::kLeaving:
      return "this node is leaving";
    case NodeState::kJoining:
      break;
  }
  if (status.disk.loading) return "this node is loading its data";
  if (status.role == NodeRole::kJoining) return "this node is joining";
  const bool elects = status.leader.empty() || status.role == NodeRole::kLeader;
  return elects ? "an election is in progress" : "this node is catching up";
}

}  // namespace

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
      if (status.disk.loading) return Status::joining("this node is loading its data");
      return Status::joining("this node is joining the cluster" + why);
    case Health::kCutOff:
      return Status::unavailable("this node cannot reach a quorum" + why);
    case Health::kLeaves:
      return Status::unavailable("this node is leaving the cluster" + why);
  }
  return {};
}

std::string_view cluster_health_name(ClusterHealth health) {
  switch (health) {
    case ClusterHealth::kOk:
      return "ok";
    case ClusterHealth::kDegraded:
      return "degraded";
    case ClusterHealth::kDown:
      break;
  }
  return "down";
}

ClusterHealth cluster_health_of(const NodeStatus& status) {
  if (health_of(status) != Health::kServes) return ClusterHealth::kDown;
  return cluster_health_reason(status).empty() ? ClusterHealth::kOk : ClusterHealth::kDegraded;
}

std::string cluster_health_reason(const NodeStatus& status) {
  std::string line(state_reason(status));
  const auto add = [&line](std::string_view reason) {
    line.append(line.empty() ? "" : "; ").append(reason);
  };
  if (!status.unreachable_voters.empty()) add(unreachable_reason(status.unreachable_voters));
  for (const std::string& impairment : status.impairments) add(impairment);
  if (status.memory_full) add(kMemoryIsFull);
  return line;
}

std::string unreachable_reason(const std::vector<std::string>& voters) {
  std::string names;
  for (const std::string& name : voters) names.append(names.empty() ? "" : ", ").append(name);
  return voters.size() == 1 ? "voter " + names + " is unreachable"
                            : "voters " + names + " are unreachable";
}

}  // namespace ram::resp
