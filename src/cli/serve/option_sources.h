// The options of `ram serve`, and who said them. Whoever is asked first wins: flags, then the
// environment, then the file of --config. Defaults are what nobody said.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "options/option_table.h"
#include "ram/status.h"

namespace ram::cli {

class ToldOptions {
 public:
  const ServeOptions& options() const { return options_; }
  bool is_told(std::string_view name) const { return told_by_.contains(name); }

  // Takes what `by` ("--join", "RAM_JOIN", "ram.toml, line 3: join") says, unless somebody else
  // said it before. Who is wrong is told so in any case: kInvalid, "BY: ...".
  Status tell(const OptionRow& row, const std::string& typed, const std::string& by);

  // `line`, which may begin with the name of an option, with who said that in its place.
  std::string attributed(const std::string& line) const;

 private:
  ServeOptions options_;
  std::map<std::string_view, std::string> told_by_;  // by the names of the table
};

}  // namespace ram::cli
