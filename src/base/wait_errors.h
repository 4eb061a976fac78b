// The errors of blocking calls that a caller must tell apart from others with the same code.
#pragma once

#include <string_view>

namespace ram {

// The message of a kUnavailable. Unlike after a loss of quorum, this node will not serve again.
inline constexpr std::string_view kWaitEndedByLeaving =
    "this node is leaving the cluster or has stopped; nothing was taken";

}  // namespace ram
