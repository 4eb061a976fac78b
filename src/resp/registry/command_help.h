// The HELP subcommand, which is generated from the rows of the other subcommands.
#pragma once

#include <string_view>

#include "resp/registry/command_table.h"

namespace ram::resp {

void command_help(ControlCall& call, Reply& reply);

// `name`: "object|help".
constexpr Command help_row(std::string_view name, uint32_t flags = 0) {
  return row(name, "", 2, kLoading | kStale | kInScripts | flags, "O(n), n: subcommands",
             "Prints this help.", "array of lines", command_help, "0.2.0");
}

}  // namespace ram::resp
