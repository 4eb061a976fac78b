// The system table in which RAM.ONCE stores its replies. Like a client's table, it grows with
// client activity.
#pragma once

#include <string_view>

#include "base/table_name.h"

namespace ram::value {

inline constexpr auto kOnceTableBytes = system_table_name("once");
inline constexpr std::string_view kOnceTable{kOnceTableBytes.data(), kOnceTableBytes.size()};

}  // namespace ram::value
