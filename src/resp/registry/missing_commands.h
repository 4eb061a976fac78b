// What people try because Redis has it, and why ram does not.
//
// Thread-safe: constant.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

namespace ram::resp {

struct MissingCommands {
  std::string_view why;  // in parentheses, for the end of an error line
  // In upper case, a blank between them; of a subcommand "CONTAINER|SUBCOMMAND".
  std::string_view names;
  bool for_scripts = true;  // Redis allows them there

  template <class Each>
  void for_each_name(Each each) const {
    for (size_t end = 0, begin = 0; begin < names.size(); begin = end + 1) {
      end = std::min(names.find(' ', begin), names.size());
      each(names.substr(begin, end - begin));
    }
  }
};

std::span<const MissingCommands> missing_commands();

// Those that `name` is among, in letters of either case; null: nobody would expect it.
const MissingCommands* find_missing(std::string_view name);

// Why there is no `name`; empty if nobody would expect it.
std::string_view why_missing(std::string_view name);

// Whether Redis or Valkey has a command or "container|subcommand" of this name, which ACL rules
// may therefore name although ram lacks it.
bool exists_elsewhere(std::string_view name);

}  // namespace ram::resp
