// The start of the message of a write that is refused because disks are full. Its code is
// kUnavailable, and Redis clients get it as a MISCONF error.
#pragma once

#include <string_view>

namespace ram {

inline constexpr std::string_view kDisksFull = "the disk is full on ";

}  // namespace ram
