// The options of `ram serve`: those of its server, and those of the process around it.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/log_format.h"
#include "ram/server_options.h"

namespace ram {

inline constexpr std::chrono::seconds kScriptTimeout{5};

struct ServeOptions : ServerOptions {
  // A file with more of these options; empty: none.
  std::string config;
  LogFormat log_format = LogFormat::kText;
  // A dump to load while the cluster bootstraps; empty: none.
  std::string found_from;
  // --script-timeout, which has a value even while ServerOptions::script_timeout is empty.
  std::chrono::nanoseconds script_limit = kScriptTimeout;
  std::string shard;  // empty: unsharded
  std::vector<std::string> split_from;
};

}  // namespace ram
