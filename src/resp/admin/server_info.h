// What clients are told about the server: INFO, in the words that Redis' clients look for.
//
// Loop thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ram/node.h"
#include "resp/admin/metrics.h"
#include "resp/registry/command.h"
#include "resp/session/options.h"
#include "resp/stats/front_report.h"

namespace ram::resp {

// For a node that reaches none there is no master to name; clients must not take this for a host.
inline constexpr std::string_view kNoMaster = "?";

// The sections that `names` ask for (none: all), as "# Section\r\nfield:value\r\n...".
// Requires: the source has the info_detail() of `names`.
std::string info_text(const MetricSource& source, const std::vector<TableInfo>& tables,
                      std::span<const std::string> names);
FrontReport::Detail info_detail(std::span<const std::string> names);

// What Redis calls it: "noeviction", "volatile-ttl".
std::string_view policy_of(const FrontOptions& options);

// "1.50M", as Redis shows sizes to people.
std::string human_bytes(uint64_t bytes);

}  // namespace ram::resp
