// The message of kJoining from a node that has nothing more to load from a data directory.
#pragma once

#include <string_view>

namespace ram {

inline constexpr std::string_view kNotJoined =
    "this node is not part of a cluster yet; `ram status` says what it waits for";

}  // namespace ram
