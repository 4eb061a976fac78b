// Reads the options of `ram serve` from environment variables: RAM_MAX_MEMORY is --max-memory.
//
// Not every RAM_ variable is an option. Kubernetes sets some for each Service, and others are meant
// for other subcommands or for client programs. So an unknown variable is an error only if it looks
// like a misspelled option.
#pragma once

#include <string>
#include <vector>

#include "cli/serve/option_sources.h"
#include "ram/status.h"

namespace ram::cli {

// "RAM_MAX_MEMORY".
std::string variable_of(const OptionRow& row);

// `variables` is a null-terminated array of "NAME=VALUE". The names of unknown variables are added
// to `unknown`. kInvalid: a value is wrong, or a name is misspelled.
Status read_environment(const char* const* variables, OptionSources& sources,
                        std::vector<std::string>& unknown);

// Call it once all sources are read. kInvalid: a name in `unknown` resembles the option for the
// data directory or the password, and that option is unset.
Status check_unknown_variables(const std::vector<std::string>& unknown,
                               const OptionSources& sources);

}  // namespace ram::cli
