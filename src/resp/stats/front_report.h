// The statistics of one front, or their sum over all fronts: what INFO and /metrics show about
// clients.
//
// Values.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "resp/registry/command.h"
#include "resp/stats/command_stats.h"

namespace ram::resp {

// Counters, since the start or CONFIG RESETSTAT.
struct FrontStats {
  Lookups lookups;
  uint64_t connections_received = 0;
  uint64_t connections_rejected = 0;
  uint64_t connections_evicted = 0;  // because of unread replies
  uint64_t subscribers_closed = 0;   // because of unread messages
  uint64_t commands_processed = 0;
  uint64_t errors_replied = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t socket_reads = 0;
  // In the last second.
  uint64_t commands_per_second = 0;
  uint64_t input_bytes_per_second = 0;
  uint64_t output_bytes_per_second = 0;
  // By error code. Scripts can invent codes, so beyond some number they count as "other".
  std::map<std::string, uint64_t, std::less<>> errors;

  // Counts in `errors` only. `line`: "ERR no such key".
  void count_error_code(std::string_view line);
  // For lack of memory.
  uint64_t refused_writes() const;
  FrontStats& operator+=(const FrontStats& more);
};

struct FrontReport {
  // The per-command statistics are large, so a report has them only on request.
  enum class Detail : uint8_t { kTotals, kWithCommands };

  FrontStats stats;
  std::optional<CommandStats> commands;

  uint64_t clients = 0;
  uint64_t blocked_clients = 0;
  uint64_t clients_waiting_for_memory = 0;
  uint64_t tracking_clients = 0;
  uint64_t tracked_keys = 0;
  uint64_t waiting_commands = 0;
  uint64_t unread_bytes = 0;
  uint64_t buffered_bytes = 0;  // input and output
  uint64_t input_bytes_max = 0;
  uint64_t output_bytes_max = 0;

  FrontReport& operator+=(const FrontReport& more);
};

}  // namespace ram::resp
