// Where the replies stand that RAM.ONCE keeps: in a table of the system's own, which grows with
// what clients do, as theirs.
#pragma once

#include <string_view>

#include "base/table_name.h"

namespace ram::value {

inline constexpr auto kOnceTableBytes = system_table_name("once");
inline constexpr std::string_view kOnceTable{kOnceTableBytes.data(), kOnceTableBytes.size()};

}  // namespace ram::value
