// Puts large values on huge pages. A block of 16 MiB then takes 8 page faults instead of 4096,
// which would cost several times as much as filling the block.
//
// Thread-safe.
#pragma once

#include <cstddef>

namespace ram {

inline constexpr size_t kLargePageBytes = size_t{2} << 20;

// Call this for a new mapping. It has no effect if no huge page fits into the block, or the system
// has none available. The advice lasts until the block is unmapped.
void prefer_large_pages(void* block, size_t bytes);
// The same for a block from the allocator, which is about to be overwritten whole. It leaves no
// advice behind, by which the kernel would fill the holes of later blocks at the same address.
void populate_large_pages(void* block, size_t bytes);
// The opposite, for a block that is going to have holes. Requires: whole pages.
void prefer_small_pages(void* block, size_t bytes);

}  // namespace ram
