// A command as MONITOR shows it, in Redis' format:
//
//   +1700000000.000123 [0 127.0.0.1:50000] "set" "key" "value"
//
// A pure function.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "resp/registry/command.h"

namespace ram::resp {

struct MonitorSource {
  int64_t wall_us;
  std::string_view table;
  std::string_view client;  // its address, or "lua"
};

// Appends nothing for an administrative command. Redacts credentials, and cuts what is very long.
void append_monitor_line(std::string& lines, const MonitorSource& source, const Command& command,
                         Words words);

}  // namespace ram::resp
