// The system table in which large values are built, before they are moved to their keys
// (value/staged_values.h).
#pragma once

#include <string_view>

#include "base/table_name.h"

namespace ram::value {

inline constexpr auto kStagedTableBytes = system_table_name("staged");
inline constexpr std::string_view kStagedTable{kStagedTableBytes.data(), kStagedTableBytes.size()};

}  // namespace ram::value
