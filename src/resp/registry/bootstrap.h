// The key in a system table that marks a bootstrap from a dump. It exists from the first write of
// the cluster until the dump is loaded, and no node serves clients meanwhile (ServerState::serves).
#pragma once

#include <string_view>

#include "base/limits.h"
#include "base/load_table.h"

namespace ram::resp {

using ram::kBootstrapTable;
inline constexpr std::string_view kBootstrapKey = "state";

// The values of NodeStatus::waiting_for during a bootstrap.
inline constexpr std::string_view kBootstrappingFromDump =
    "the dump that the cluster is being bootstrapped from";
inline constexpr std::string_view kDumpIsMissing =
    "this node to be started with --bootstrap-from, as others were: they bootstrap the cluster "
    "from a dump";

// The key's value is "1 WRITES LOADER ..." (cli/serve/dump_bootstrap.h). LOADER is 0 until all
// initial members have reported which dump they have.
constexpr bool asks_for_dumps(std::string_view state) {
  const size_t loader = state.find(' ', state.find(' ') + 1);
  return loader != std::string_view::npos && state.substr(loader).starts_with(" 0 ");
}

inline constexpr std::string_view kNoTable = "ERR a table's name has 1 to 255 bytes";
// Whether clients may use `name` as the name of a table.
constexpr bool is_clients_table(std::string_view name) {
  return !name.empty() && is_table_name(name) && !is_system_table(name);
}

}  // namespace ram::resp
