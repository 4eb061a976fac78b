// How many clients and how much data a node takes at this machine: what was asked for, or what
// there is room for, with a warning.
//
// For main's thread, before others start.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "base/memory_room.h"
#include "cli/common/descriptors.h"
#include "ram/severity.h"
#include "ram/status.h"

namespace ram::cli {

// kUnavailable, with a line, if `room` is too small for the program and the stacks of its threads.
Status check_address_space(const MemoryRoom& room);

// Has this process open as many files as it may.
ClientShare share_of_clients(size_t wanted,
                             const std::function<void(Severity, std::string_view)>& log);

// What data may take: `wanted`, or, where nobody chose that, what fits beside all else that a node
// needs.
size_t share_of_data(size_t wanted, bool chosen, const MemoryRoom& room,
                     const std::function<void(Severity, std::string_view)>& log);

}  // namespace ram::cli
