// What is wrong with a command line that CLI11 refused, in one line, and what to write instead.
//
// Pure functions.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace ram::cli {

// "FLAG: what is wrong; what to do".
std::string explain_usage_error(const CLI::App& ram, const CLI::Error& error);

}  // namespace ram::cli
