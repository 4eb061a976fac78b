// Turns a CLI11 parse error into one line that says what is wrong and what to write instead.
//
// Pure functions.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace ram::cli {

// "FLAG: what is wrong; what to do".
std::string explain_usage_error(const CLI::App& ram, const CLI::Error& error);

// The same for the -h HOST and -p PORT of redis-cli among the command line's `words`. Empty if they
// have neither, or ask for help: with --help, or with -h as the last word.
std::string explain_address_flags(const CLI::App& ram, const std::vector<std::string>& words);

}  // namespace ram::cli
