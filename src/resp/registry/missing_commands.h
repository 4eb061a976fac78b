// What people try because Redis has it, and why ram does not.
//
// Thread-safe: constant.
#pragma once

#include <span>
#include <string_view>

#include "base/function_ref.h"

namespace ram::resp {

struct MissingCommands {
  std::string_view why;  // in parentheses, for the end of an error line
  // In upper case, separated by blanks. A subcommand is "CONTAINER|SUBCOMMAND", and the commands of
  // a module are "PREFIX.*".
  std::string_view names;
  bool for_scripts = true;  // Redis allows them there

  void for_each_name(FunctionRef<void(std::string_view)> each) const;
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
