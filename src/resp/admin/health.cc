#include "resp/admin/health.h"

#include <algorithm>

namespace ram::resp {

bool has_reason(const NodeStatus& status, HealthCode code) {
  return std::ranges::count(status.reasons, code, &HealthReason::code) > 0;
}

std::string_view severity_name(HealthCode code) {
  return health_severity(code) == Health::kOk ? "note" : health_name(health_severity(code));
}

bool is_up(const NodeStatus& status) {
  return std::ranges::none_of(status.reasons, [](const HealthReason& reason) {
    return reason.severity == Health::kDown && reason.code != HealthCode::kShardUnserved;
  });
}

bool serves_keys(const NodeStatus& status) {
  return status.health != Health::kDown && !has_reason(status, HealthCode::kShardNew) &&
         !has_reason(status, HealthCode::kShardCopy);
}

bool is_loading(const NodeStatus& status) {
  return has_reason(status, HealthCode::kLoading) || has_reason(status, HealthCode::kJoining);
}

Status why_unwell(const NodeStatus& status) {
  if (is_up(status)) return {};
  if (has_reason(status, HealthCode::kLoading)) {
    return Status::joining("this node is loading its data");
  }
  const std::string why = status.waiting_for.empty() ? "" : "; waiting: " + status.waiting_for;
  if (has_reason(status, HealthCode::kNoQuorum)) {
    return Status::unavailable("this node cannot reach a quorum" + why);
  }
  if (has_reason(status, HealthCode::kLeaving)) {
    return Status::unavailable("this node is leaving the cluster" + why);
  }
  const auto dropped =
      std::ranges::find(status.reasons, HealthCode::kDataDropped, &HealthReason::code);
  if (dropped != status.reasons.end()) return Status::joining(dropped->summary + why);
  return Status::joining("this node is joining the cluster" + why);
}

std::string health_codes_line(const NodeStatus& status) {
  std::string line;
  for (const HealthCode code : health_codes()) {
    if (!has_reason(status, code)) continue;
    line.append(line.empty() ? "" : ",").append(health_code_name(code));
  }
  return line;
}

std::string health_advice_line(const NodeStatus& status) {
  std::string line;
  for (const HealthReason& reason : status.reasons) {
    line.append(line.empty() ? "" : kAdviceSeparator).append(health_code_name(reason.code));
    line.append(": ").append(reason.text);
  }
  return line;
}

}  // namespace ram::resp
