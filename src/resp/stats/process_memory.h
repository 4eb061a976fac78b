// How much memory this process and its machine have, as the kernel counts it.
//
// Thread-safe.
#pragma once

#include <cstdint>

namespace ram::resp {

// The resident set size of this process; 0 if unknown.
uint64_t resident_bytes();
// The memory of the machine; 0 if unknown.
uint64_t system_memory_bytes();

}  // namespace ram::resp
