// The kinds of admin request.
#pragma once

#include <cstdint>

namespace ram::node {

// kLeave only asks for the permission to leave.
enum class AdminKind : uint8_t { kEvict = 0, kTransfer = 1, kRaise = 2, kLeave = 3 };

}  // namespace ram::node
