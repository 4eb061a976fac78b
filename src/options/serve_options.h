// What `ram serve` is told: the options of its server, and those of the process around it.
#pragma once

#include <string>

#include "base/limits.h"
#include "base/log_format.h"
#include "ram/server_options.h"

namespace ram {

struct ServeOptions : ServerOptions {
  // A file with more of these options; empty: none.
  std::string config;
  LogFormat log_format = LogFormat::kText;
  // A dump that the cluster takes while it is being founded; empty: none.
  std::string found_from;
};

}  // namespace ram
