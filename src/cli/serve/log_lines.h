// The log of `ram serve`, on standard error (base/stderr_log.h).
//
// Thread-safe.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "ram/severity.h"

namespace ram::cli {

// For NodeOptions::log.
std::function<void(Severity, std::string_view)> log_to_stderr();

// From now on the process logs messages of `least` and above.
void set_log_level(Severity least);

// Applies --log-format, or else RAM_LOG_FORMAT, before the options are parsed, so that an error in
// any of them is reported in that format, and with its priority if the log is systemd's journal.
// Call it before any thread starts.
void preset_log_format(std::span<char* const> arguments);

}  // namespace ram::cli
