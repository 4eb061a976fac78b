// The command-line flags of `ram serve`.
#pragma once

#include <CLI/CLI.hpp>

#include "cli/serve/option_sources.h"

namespace ram::cli {

// Adds the flags to `serve`. Parsing the command line sets them in `sources`.
void add_serve_flags(CLI::App& serve, OptionSources& sources);

}  // namespace ram::cli
