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
std::string log_line(Severity severity, std::string_view message);

}  // namespace ram
