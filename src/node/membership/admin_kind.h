// What an operator may want of a member.
#pragma once

#include <cstdint>

namespace ram::node {

enum class AdminKind : uint8_t { kEvict = 0, kTransfer = 1, kRaise = 2 };

}  // namespace ram::node
