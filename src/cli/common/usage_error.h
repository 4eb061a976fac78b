// Turns a CLI11 parse error into one line that says what is wrong and what to write instead.
//
// Pure functions.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace ram::cli {

// "FLAG: what is wrong; what to do".
std::string explain_usage_error(const CLI::App& ram, const CLI::Error& error);

}  // namespace ram::cli
