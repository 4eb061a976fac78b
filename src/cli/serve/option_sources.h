// The options of `ram serve`, and the source of each. The first source that sets an option wins:
// flags, then the environment, then the --config file.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "options/option_table.h"
#include "ram/status.h"

namespace ram::cli {

class OptionSources {
 public:
  const ServeOptions& options() const { return options_; }
  bool is_set(std::string_view name) const { return source_of_.contains(name); }

  // Sets an option unless it is set already. `by` names the source: "--join", "RAM_JOIN" or
  // "ram.toml, line 3: join". An invalid value is reported in either case: kInvalid, "BY: ...".
  Status set(const OptionRow& row, const std::string& typed, const std::string& by);

  // If `line` begins with the name of an option, replaces that name with the option's source.
  std::string attributed(const std::string& line) const;

 private:
  ServeOptions options_;
  std::map<std::string_view, std::string> source_of_;  // by OptionRow name
};

}  // namespace ram::cli
