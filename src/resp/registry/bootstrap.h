// Where it stands that a cluster is being founded from a dump: a key of a table of the system's
// own, from the first write of the cluster until it has all. While it is there, no node answers
// clients (ServerState::serves).
#pragma once

#include <string_view>

#include "base/limits.h"
#include "base/table_name.h"

namespace ram::resp {

inline constexpr auto kFoundingTableBytes = system_table_name("founding");
inline constexpr std::string_view kFoundingTable{kFoundingTableBytes.data(),
                                                 kFoundingTableBytes.size()};
inline constexpr std::string_view kFoundingKey = "state";

// What who waits is told.
inline constexpr std::string_view kFoundingFromDump =
    "the dump that the cluster is being founded from";
inline constexpr std::string_view kDumpIsMissing =
    "this node to be started with --found-from, as others were: they found the cluster from a dump";

// What stands there is "1 WRITES LOADER ..." (cli/serve/dump_bootstrap.h), and LOADER 0 until all
// founders have said which dump they have.
constexpr bool asks_for_dumps(std::string_view state) {
  const size_t loader = state.find(' ', state.find(' ') + 1);
  return loader != std::string_view::npos && state.substr(loader).starts_with(" 0 ");
}

inline constexpr std::string_view kNoTable = "ERR a table's name has 1 to 255 bytes";
// Whether clients may have a table of that name.
constexpr bool is_clients_table(std::string_view name) {
  return !name.empty() && is_table_name(name) && !is_system_table(name);
}

}  // namespace ram::resp
