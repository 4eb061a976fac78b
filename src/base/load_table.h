// The tables in which loaders keep their resume positions. Each batch of a loader writes to its
// own.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/table_name.h"

namespace ram {

// The table of `ram load`.
inline constexpr std::string_view kLoadTable = "ram.load";
// The table of `ram load --follow`, which also holds the state of the migration.
inline constexpr std::string_view kFollowTable = "ram.import";
// The table of `ram serve --bootstrap-from`.
inline constexpr auto kBootstrapTableBytes = system_table_name("founding");
inline constexpr std::string_view kBootstrapTable{kBootstrapTableBytes.data(),
                                                  kBootstrapTableBytes.size()};

// A loader may exceed the memory limit by this much, so that the dump of a full cluster fits again.
inline constexpr int64_t kLoadOverheadBytes = 16 << 10;

}  // namespace ram
