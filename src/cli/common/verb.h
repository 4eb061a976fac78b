// What main needs of each verb of the `ram` binary.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>

#include "cli/common/output.h"

namespace ram::cli {

struct Verb {
  CLI::App* app = nullptr;
  std::function<int()> run;  // returns an ExitCode
};

// Each declares its flags in `ram`.
Verb add_serve(CLI::App& ram);
Verb add_status(CLI::App& ram);
Verb add_leave(CLI::App& ram);
Verb add_evict(CLI::App& ram);
Verb add_transfer(CLI::App& ram);
Verb add_raise(CLI::App& ram);
Verb add_recover(CLI::App& ram);
Verb add_dump(CLI::App& ram);
Verb add_load(CLI::App& ram);
Verb add_shard(CLI::App& ram);
Verb add_watch(CLI::App& ram);
Verb add_bench(CLI::App& ram);
Verb add_version(CLI::App& ram);

}  // namespace ram::cli
