// Prefetching for memory that is about to be read or written.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <string_view>

namespace ram {

inline constexpr size_t kPrefetchStride = 64;  // a cache line

inline void prefetch_for_read(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kPrefetchStride) __builtin_prefetch(&bytes[at]);
}

// Fetches the cache lines of `bytes` at `address`, and takes them from other cores. Any address
// will do. Stores reach the cache in order, so one that misses holds up all that follow.
inline void prefetch_for_write(const void* address, size_t bytes) {
  const auto fetch = [address](size_t offset) {
    const char* const at = static_cast<const char*>(address) + offset;
#ifdef __x86_64__
    // Without -mprfchw, the builtin prefetches for reading.
    asm volatile("prefetchw (%0)" : : "r"(at));
#else
    __builtin_prefetch(at, 1);
#endif
  };
  for (size_t offset = 0; offset + 1 < bytes; offset += kPrefetchStride) fetch(offset);
  fetch(bytes - 1);
}

}  // namespace ram
