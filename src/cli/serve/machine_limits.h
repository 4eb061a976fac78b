// Fits the limits on clients and memory to this machine, and warns when they do not fit.
//
// Main thread only, before other threads start, except where noted.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "base/memory_room.h"
#include "ram/severity.h"
#include "ram/status.h"

namespace ram::cli {

// kUnavailable, with a line, if `room` is too small for the program and the stacks of its threads.
Status check_address_space(const MemoryRoom& room);

// Raises the limit on open files for so many clients, as far as it can. kInvalid, with a line, if
// they do not fit. Any thread.
Status make_room_for_clients(size_t clients, size_t io_threads);

// The memory limit for data: `wanted`, lowered to data_room() unless the operator has `chosen` it.
// It warns if `room` is less than least_room() of that limit.
size_t fit_memory_limit(size_t wanted, bool chosen, const MemoryRoom& room,
                        const std::function<void(Severity, std::string_view)>& log);

}  // namespace ram::cli
