// Prefetching for memory that is about to be written.
//
// Stores reach the cache in order. One that misses holds up all that follow, and soon the
// processor.
//
// Thread-safe.
#pragma once

#include <cstddef>

namespace ram {

// Fetches the cache lines of `bytes` at `address`, and takes them from other cores. Any address
// will do.
inline void prefetch_for_write(const void* address, size_t bytes) {
  constexpr size_t kLineBytes = 64;
  const auto fetch = [address](size_t offset) {
    const char* const at = static_cast<const char*>(address) + offset;
#ifdef __x86_64__
    // Without -mprfchw, the builtin prefetches for reading.
    asm volatile("prefetchw (%0)" : : "r"(at));
#else
    __builtin_prefetch(at, 1);
#endif
  };
  for (size_t offset = 0; offset + 1 < bytes; offset += kLineBytes) fetch(offset);
  fetch(bytes - 1);
}

}  // namespace ram
