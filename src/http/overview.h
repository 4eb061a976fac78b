// The data of the web page, as JSON. "status" and "members" are as in `ram status --json`. The
// other fields have the largest tables, the commands, the recent rates and the latest events.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "http/event_log.h"
#include "http/status_snapshot.h"

namespace ram::http {

// What the viewer may see of the slow commands.
enum class SlowLogAccess : uint8_t { kNone, kCommands, kKeys };

std::string overview_json(const StatusSnapshot& snapshot, const std::vector<PastEvent>& events,
                          SlowLogAccess access);

}  // namespace ram::http
