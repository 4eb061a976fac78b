// Parses and prints option values as they appear in flags, environment variables, files and CONFIG.
//
// Pure functions. Any text yields either a value or a line that says what to write instead.
#pragma once

#include <string>
#include <string_view>

#include "options/option_table.h"

namespace ram {

// Parses `typed` into `options`. Returns an empty string on success, or else what is wrong and what
// to write. check_ranges() checks ranges later, once all options are known.
std::string read_option(const OptionRow& row, const std::string& typed, ServeOptions& options);

// Returns text that read_option() parses to the same value; empty if the option is not set.
std::string option_text(const OptionRow& row, const ServeOptions& options);

// The placeholder for the value in the help: "HOST:PORT", "LEVEL:{debug,info,warning,error}".
std::string value_name(const OptionRow& row);

}  // namespace ram
