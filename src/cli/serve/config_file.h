// The file of --config: options of `ram serve` in TOML, under the names of their flags.
//
//   max-memory = "4GiB"
//
// What is wrong is told with its line, and what to write.
#pragma once

#include <string>
#include <string_view>

#include "cli/serve/option_sources.h"
#include "ram/status.h"

namespace ram::cli {

// kInvalid: it cannot be read, or something in it is wrong. "PATH: ..." or "PATH, line 3: ...".
Status read_config_file(const std::string& path, OptionSources& sources);

// What it does with a file's bytes, as people save them (base/saved_text.h). Total.
Status read_config(std::string_view saved, const std::string& path, OptionSources& sources);

}  // namespace ram::cli
