// The system table that has a row for each user (access/users.h).
//
// Immutable.
#pragma once

#include <string_view>

#include "base/table_name.h"

namespace ram {

inline constexpr auto kUsersTableBytes = system_table_name("users");
inline constexpr std::string_view kUsersTable(kUsersTableBytes.data(), kUsersTableBytes.size());

// The rules that `default` has without a row.
inline constexpr std::string_view kRulesOfAnybody = "on nopass ~* &* +@all";

}  // namespace ram
