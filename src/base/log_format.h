// The format of everything that this process writes to standard error: text, or one JSON object on
// each line.
//
// Thread-safe. Takes no lock, so it may be used after fork() and before abort().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ram/severity.h"

namespace ram {

enum class LogFormat : uint8_t { kText, kJson };

void set_log_format(LogFormat format);
LogFormat log_format();

// The words of --log-level.
std::string_view severity_word(Severity severity);

// `message` with a newline. In the JSON format:
//   {"time":"2026-11-26T10:33:26.123Z","level":"info","message":"..."}
std::string formatted_line(Severity severity, std::string_view message);

// Says whether standard error is systemd's journal.
void set_log_to_journal(bool is_journal);
// For the journal, puts the priority before each of the `lines`, as in "<4>". The journal removes
// it (sd-daemon(3)). Otherwise returns them unchanged.
std::string with_priority(Severity severity, std::string lines);

// formatted_line() for standard error.
std::string log_line(Severity severity, std::string_view message);

}  // namespace ram
