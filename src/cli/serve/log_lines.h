// The log of a process that is a node and its front: on standard error (base/stderr_log.h).
//
// Thread-safe.
#pragma once

#include <functional>
#include <string_view>

#include "ram/severity.h"

namespace ram::cli {

// For NodeOptions::log.
std::function<void(Severity, std::string_view)> log_to_stderr();

// Of the whole process: lines of `least` and above, from now on.
void set_log_level(Severity least);

}  // namespace ram::cli
