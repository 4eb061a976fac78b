// How much memory this process and its machine have, as the kernel counts it.
//
// Thread-safe.
#pragma once

#include <cstdint>

namespace ram::resp {

// Resident: what is in memory now of all that the process uses. 0: not known.
uint64_t resident_bytes();
// Of the machine. 0: not known.
uint64_t system_memory_bytes();

}  // namespace ram::resp
