// Reads the --config file. It has the options of `ram serve` in TOML, named like their flags.
//
//   max-memory = "4GiB"
//
// An error gives the line number, and says what to write instead.
#pragma once

#include <string>
#include <string_view>

#include "cli/serve/option_sources.h"
#include "ram/status.h"

namespace ram::cli {

// Returns kInvalid if the file is unreadable or has an error: "PATH: ..." or "PATH, line 3: ...".
Status read_config_file(const std::string& path, OptionSources& sources);

// The same for a file's contents, as an editor saved them (base/saved_text.h). Accepts any bytes.
Status read_config(std::string_view saved, const std::string& path, OptionSources& sources);

}  // namespace ram::cli
