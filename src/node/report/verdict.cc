#include "node/report/verdict.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

namespace ram {
namespace {

struct HealthCodeRow {
  HealthCode code;
  std::string_view name;
  Health severity;
  bool is_impairment = false;  // NodeStatus::impairments lists it too
};

// In the order of the reasons in `health_reason`, which scripts may match.
constexpr HealthCodeRow kHealthCodes[] = {
    {HealthCode::kLoading, "loading", Health::kDown},
    {HealthCode::kJoining, "joining", Health::kDown},
    {HealthCode::kNoQuorum, "no-quorum", Health::kDown},
    {HealthCode::kLeaving, "leaving", Health::kDown},
    {HealthCode::kCopy, "copy", Health::kDown},
    {HealthCode::kWrongCluster, "wrong-cluster", Health::kDown},
    {HealthCode::kElecting, "electing", Health::kDegraded},
    {HealthCode::kVoterUnreachable, "voter-unreachable", Health::kDegraded},
    {HealthCode::kDiskFull, "disk-full", Health::kDegraded, true},
    {HealthCode::kNotDurable, "not-durable", Health::kDegraded, true},
    {HealthCode::kMemberImpaired, "member-impaired", Health::kDegraded, true},
    {HealthCode::kDiskSlow, "disk-slow", Health::kDegraded, true},
    {HealthCode::kShardUnserved, "shard-unserved", Health::kDown, true},
    {HealthCode::kShardNew, "shard-new", Health::kDegraded, true},
    {HealthCode::kMemoryFull, "memory-full", Health::kDegraded},
    {HealthCode::kCertificateExpired, "certificate-expired", Health::kDegraded},
    {HealthCode::kShardCopy, "shard-copy", Health::kOk},
    {HealthCode::kShardRival, "shard-rival", Health::kOk},
    {HealthCode::kShardSilent, "shard-silent", Health::kOk},
    {HealthCode::kShardDiffers, "shard-differs", Health::kOk},
    {HealthCode::kOtherCluster, "other-cluster", Health::kOk},
    {HealthCode::kFewVoters, "few-voters", Health::kOk},
    {HealthCode::kDiskLow, "disk-low", Health::kOk},
    {HealthCode::kNoJoin, "no-join", Health::kOk},
    {HealthCode::kSameName, "same-name", Health::kOk},
    {HealthCode::kOptionsIgnored, "options-ignored", Health::kOk},
    {HealthCode::kCertificateExpiring, "certificate-expiring", Health::kOk},
    {HealthCode::kReloadFailed, "reload-failed", Health::kOk},
    {HealthCode::kClientsRefused, "clients-refused", Health::kOk},
    {HealthCode::kMemoryLow, "memory-low", Health::kOk},
    {HealthCode::kLimitTooLow, "limit-too-low", Health::kOk},
    {HealthCode::kOptionsDiffer, "options-differ", Health::kOk},
    {HealthCode::kDataDropped, "data-dropped", Health::kOk},
    {HealthCode::kFilesDamaged, "files-damaged", Health::kOk},
    {HealthCode::kNoSpareVoter, "no-spare-voter", Health::kOk},
    {HealthCode::kStandbyUnreachable, "standby-unreachable", Health::kOk},
    {HealthCode::kManyElections, "many-elections", Health::kOk},
    {HealthCode::kSlowNetwork, "slow-network", Health::kOk},
    {HealthCode::kWritesDelayed, "writes-delayed", Health::kOk},
    {HealthCode::kUpgradePending, "upgrade-pending", Health::kOk},
    {HealthCode::kImportMode, "import-mode", Health::kOk},
    {HealthCode::kMigrationStalled, "migration-stalled", Health::kOk},
    {HealthCode::kManyMembers, "many-members", Health::kOk},
    {HealthCode::kRestartedEmpty, "restarted-empty", Health::kOk},
};

const HealthCodeRow* health_row(HealthCode code) {
  return std::ranges::find(kHealthCodes, code, &HealthCodeRow::code);
}

// `is_explained`: a finding says why the node cannot join, or what to do while it leaves.
void judge_state(NodeStatus& status, bool is_explained) {
  const auto add = [&status](HealthCode code, std::string_view summary, std::string_view advice) {
    add_health_reason(status, code, summary, advice);
  };
  const std::string waiting = status.waiting_for.empty() ? "" : "waiting: " + status.waiting_for;
  const bool leads = status.role == NodeRole::kLeader;
  switch (status.state) {
    case NodeState::kOk:
      return;
    case NodeState::kNoQuorum:
      return add(HealthCode::kNoQuorum, "no quorum", waiting);
    case NodeState::kLeaving:
      if (is_explained) return;
      // A leader hands over first, and takes writes until then.
      return add(leads ? HealthCode::kElecting : HealthCode::kLeaving, "this node is leaving",
                 "send its clients to another node");
    case NodeState::kJoining:
      break;
  }
  if (status.disk.loading) {
    return add(HealthCode::kLoading, "this node is loading its data", "wait for it to finish");
  }
  // A voter is degraded, not down, during an election: commands wait for the next leader, and are
  // then answered.
  if (leads || (status.role == NodeRole::kFollower && status.leader.empty())) {
    return add(HealthCode::kElecting, "an election is in progress", "wait for the new leader");
  }
  const std::string advice =
      waiting + (waiting.empty() ? "" : "; ") + "if this lasts, see docs/operating/recover.md";
  if (status.role == NodeRole::kJoining) {
    return add(HealthCode::kJoining, "this node is joining", is_explained ? "" : advice);
  }
  add(HealthCode::kJoining,
      status.leader.empty() ? "an election is in progress" : "this node is catching up", advice);
}

void judge_voters(NodeStatus& status, const node::Rejections& running,
                  const std::string& known_advice) {
  const std::vector<std::string>& lost = status.unreachable_voters;
  const uint64_t needed = lost.size() + status.voters / 2 + 1;
  const bool has_quorum = status.state != NodeState::kNoQuorum && status.voters >= needed;
  status.failures_survived = has_quorum ? status.voters - needed : 0;
  if (lost.empty()) return;
  std::string names;
  for (const std::string& name : lost) names.append(names.empty() ? "" : ", ").append(name);
  const bool is_one = lost.size() == 1;
  // Without a quorum, a memory-only voter that is started again cannot join.
  std::string advice = is_one ? "start it again" : "start them again";
  if (!known_advice.empty()) {
    advice = known_advice;
  } else if (has_quorum) {
    advice += ", or repair the network; remove a node that is gone for good with `ram evict NAME`";
  } else if (status.disk.state != DiskState::kOff) {
    advice +=
        " with the same --data-dir, or repair the network; if a voter has no data directory "
        "or is gone for good, see docs/operating/recover.md";
  } else {
    advice =
        "check the network; after a crash, see docs/operating/recover.md before you "
        "start anything";
  }
  if (!running.empty()) {
    std::string others;
    for (const std::string& name : lost) {
      if (!running.contains(name)) others.append(others.empty() ? "" : ", ").append(name);
    }
    advice = running.advice() + (others.empty() ? "" : "; check that these run: " + others);
    if (has_quorum) advice += "; the majority accepts this node, so begin with " + running.names();
  }
  add_health_reason(
      status, HealthCode::kVoterUnreachable,
      is_one ? "voter " + names + " is unreachable" : "voters " + names + " are unreachable",
      advice);
}

}  // namespace

std::string_view health_name(Health health) {
  switch (health) {
    case Health::kOk:
      return "ok";
    case Health::kDegraded:
      return "degraded";
    case Health::kDown:
      return "down";
  }
  return "unknown";
}

std::string_view health_code_name(HealthCode code) {
  return health_row(code)->name;
}

Health health_severity(HealthCode code) {
  return health_row(code)->severity;
}

std::vector<HealthCode> health_codes() {
  std::vector<HealthCode> codes;
  for (const HealthCodeRow& row : kHealthCodes) codes.push_back(row.code);
  return codes;
}

std::string health_reason(std::span<const HealthReason> reasons) {
  std::string line;
  for (const HealthReason& reason : reasons) {
    if (reason.severity == Health::kOk) continue;
    line.append(line.empty() ? "" : "; ").append(reason.summary);
  }
  return line;
}

void add_health_reason(NodeStatus& status, HealthCode code, std::string_view summary,
                       std::string_view advice) {
  const HealthCodeRow* const row = health_row(code);
  HealthReason reason{code, row->severity, std::string(summary), std::string(summary)};
  if (!advice.empty()) reason.text.append("; ").append(advice);
  const auto later = std::ranges::find_if(
      status.reasons, [row](const HealthReason& other) { return health_row(other.code) > row; });
  status.reasons.insert(later, std::move(reason));
  status.health = std::max(status.health, row->severity);
  if (row->is_impairment) status.impairments.emplace_back(summary);
}

void node::judge(NodeStatus& status, std::span<const Finding> findings, const Rejections& running,
                 const std::string& for_voters) {
  status.health = Health::kOk;
  const std::vector<std::string> impairments = std::exchange(status.impairments, {});
  const auto explains_state = [&status](const Finding& found) {
    return status.state == NodeState::kLeaving
               ? found.code == HealthCode::kLeaving || found.code == HealthCode::kElecting
               : found.code == HealthCode::kCopy || found.code == HealthCode::kWrongCluster;
  };
  judge_state(status, std::ranges::any_of(findings, explains_state));
  for (const Finding& found : findings) {
    // A node that is not current may only lack the table of its shard so far.
    if (found.code == HealthCode::kShardUnserved && status.state != NodeState::kOk) continue;
    add_health_reason(status, found.code, found.summary, found.advice);
  }
  judge_voters(status, running, for_voters);
  for (const std::string& impairment : impairments) {
    add_health_reason(status, HealthCode::kMemberImpaired, impairment,
                      "if this lasts, check that node's log, CPU and network");
  }
  if (!status.memory_full) return;
  add_health_reason(status, HealthCode::kMemoryFull, "memory is full",
                    "delete keys, or raise the limit with `CONFIG SET maxmemory` at each node");
}

}  // namespace ram
