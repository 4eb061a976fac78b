// Options of `ram serve` in variables of the environment: RAM_MAX_MEMORY is --max-memory.
//
// Variables of that kind are also made by others (Kubernetes, for each Service), and meant for
// others (the other verbs, programs that are clients): one that is no option is not an error,
// unless it is an option but for a slip of the finger.
#pragma once

#include <string>
#include <vector>

#include "cli/serve/option_sources.h"
#include "ram/status.h"

namespace ram::cli {

// "RAM_MAX_MEMORY".
std::string variable_of(const OptionRow& row);

// `variables` are "NAME=VALUE", and a null behind the last. Those that nobody knows are added to
// `unknown`, by name. kInvalid: a value is wrong, or a name is misspelled.
Status read_environment(const char* const* variables, OptionSources& sources,
                        std::vector<std::string>& unknown);

}  // namespace ram::cli
