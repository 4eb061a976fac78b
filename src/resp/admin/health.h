// Two summaries of a node's status.
//
// Health says whether this node serves. PING, ROLE, INFO and /ready go by it, and so do the load
// balancers and pools that read them. ClusterHealth is the field `health` of RAM.STATUS.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ram/node.h"
#include "ram/status.h"

namespace ram::resp {

enum class Health : uint8_t {
  kServes,
  kLoads,   // it is not a member yet, or lacks some of the data
  kCutOff,  // it has no quorum
  kLeaves,  // it takes no more writes; without a quorum, it stays in this state
};

Health health_of(const NodeStatus& status);

// Ok if the node serves; otherwise the error that its commands get.
Status why_unwell(const NodeStatus& status);

enum class ClusterHealth : uint8_t {
  kOk,
  kDegraded,  // this node serves, but something needs attention
  kDown,      // this node does not serve
};
// "ok", "degraded", "down"
std::string_view cluster_health_name(ClusterHealth health);

ClusterHealth cluster_health_of(const NodeStatus& status);
// One readable line that says why the health is not kOk; empty if it is.
std::string cluster_health_reason(const NodeStatus& status);
// "voter n3 is unreachable". Requires: at least one name.
std::string unreachable_reason(const std::vector<std::string>& voters);

// One of the reasons of cluster_health_reason().
inline constexpr std::string_view kMemoryIsFull = "memory is full";

}  // namespace ram::resp
