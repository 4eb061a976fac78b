// What a node's health (NodeStatus::reasons) means for its Redis clients.
//
// Pure functions.
#pragma once

#include <string>
#include <string_view>

#include "ram/node.h"
#include "ram/status.h"

namespace ram::resp {

bool has_reason(const NodeStatus& status, HealthCode code);
// "down", "degraded" or "note".
std::string_view severity_name(HealthCode code);

// For PING, ROLE and INFO: the health is not down. A shard in doubt is the exception, because
// scripts wait for its PONG before they repair it.
bool is_up(const NodeStatus& status);
// For /ready and CLUSTER INFO: the health is not down, and the node's shard, if any, has slots.
bool serves_keys(const NodeStatus& status);
// The node is not a member yet, or lacks some of the data.
bool is_loading(const NodeStatus& status);

// Ok if the node is up; otherwise the error that its commands get.
Status why_unwell(const NodeStatus& status);

// The field `health_codes`: each code once, separated by commas.
std::string health_codes_line(const NodeStatus& status);
// The field `health_advice`: "CODE: TEXT" for each reason, with this between them.
inline constexpr std::string_view kAdviceSeparator = " | ";
std::string health_advice_line(const NodeStatus& status);

}  // namespace ram::resp
