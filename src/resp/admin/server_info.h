// The reply to INFO, with the field names that Redis clients look for.
//
// Loop thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ram/node.h"
#include "resp/admin/metrics.h"
#include "resp/admin/topology.h"
#include "resp/registry/command.h"
#include "resp/session/options.h"
#include "resp/stats/front_report.h"

namespace ram::resp {

// Shown as the master when the node reaches none. Clients must not mistake it for a host name.
inline constexpr std::string_view kNoMaster = "?";

// The sections that `names` ask for (none: all), as "# Section\r\nfield:value\r\n...".
// Requires: the source has the info_detail() of `names`.
std::string info_text(const MetricSource& source, const Topology& topology,
                      const std::vector<TableInfo>& tables, std::span<const std::string> names);
FrontReport::Detail info_detail(std::span<const std::string> names);

// The eviction policy under its Redis name: "noeviction", "volatile-ttl".
std::string_view policy_of(const Front& front);

// A size in Redis' human-readable form: "1.50M".
std::string human_bytes(uint64_t bytes);

}  // namespace ram::resp
