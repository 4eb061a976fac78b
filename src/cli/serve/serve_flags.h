// The options of `ram serve`, as they are typed.
#pragma once

#include <CLI/CLI.hpp>

#include "cli/serve/option_sources.h"

namespace ram::cli {

// Adds them to `serve`, which tells `told` when it reads its command line.
void add_serve_flags(CLI::App& serve, ToldOptions& told);

}  // namespace ram::cli
