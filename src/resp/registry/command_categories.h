// The categories of access that Redis sorts its commands into. Nothing here is granted or refused
// by them: programs ask for the commands of a category, or whether one is dangerous.
//
// Thread-safe: a function of its arguments.
#pragma once

#include <string_view>
#include <vector>

#include "resp/registry/command.h"

namespace ram::resp {

// "read", "string", "fast", ..., in Redis' order.
std::vector<std::string_view> categories_of(const Command& command);

}  // namespace ram::resp
