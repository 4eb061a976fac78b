#include "resp/stats/front_report.h"

#include <algorithm>

#include "resp/protocol/words.h"

namespace ram::resp {

void FrontStats::count_error_code(std::string_view line) {
  constexpr size_t kWordsMax = 128;
  const std::string_view word = line.substr(0, std::min<size_t>(line.find_first_of(" \r"), 32));
  const auto known = errors.find(word);
  if (known != errors.end()) {
    ++known->second;
  } else {
    ++errors[errors.size() < kWordsMax ? one_word(word) : "other"];
  }
}

uint64_t FrontStats::refused_writes() const {
  const auto found = errors.find("OOM");
  return found == errors.end() ? 0 : found->second;
}

FrontStats& FrontStats::operator+=(const FrontStats& more) {
  lookups += more.lookups;
  connections_received += more.connections_received;
  connections_rejected += more.connections_rejected;
  connections_evicted += more.connections_evicted;
  subscribers_closed += more.subscribers_closed;
  commands_processed += more.commands_processed;
  errors_replied += more.errors_replied;
  input_bytes += more.input_bytes;
  output_bytes += more.output_bytes;
  commands_per_second += more.commands_per_second;
  input_bytes_per_second += more.input_bytes_per_second;
  output_bytes_per_second += more.output_bytes_per_second;
  socket_reads += more.socket_reads;
  for (const auto& [code, count] : more.errors) errors[code] += count;
  return *this;
}

FrontReport& FrontReport::operator+=(const FrontReport& more) {
  stats += more.stats;
  if (commands && more.commands) *commands += *more.commands;
  clients += more.clients;
  blocked_clients += more.blocked_clients;
  clients_waiting_for_memory += more.clients_waiting_for_memory;
  tracking_clients += more.tracking_clients;
  tracked_keys += more.tracked_keys;
  waiting_commands += more.waiting_commands;
  unread_bytes += more.unread_bytes;
  buffered_bytes += more.buffered_bytes;
  input_bytes_max = std::max(input_bytes_max, more.input_bytes_max);
  output_bytes_max = std::max(output_bytes_max, more.output_bytes_max);
  return *this;
}

}  // namespace ram::resp
