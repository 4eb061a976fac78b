// Large values on large pages: a block of 16 MiB then takes 8 page faults and not 4096, which cost
// several times what it takes to fill it.
//
// Thread-safe.
#pragma once

#include <cstddef>

namespace ram {

inline constexpr size_t kLargePageBytes = size_t{2} << 20;

// The block is new, and will be filled. Where it has no room for a large page, or the system has
// none to give, nothing changes.
void prefer_large_pages(void* block, size_t bytes);
// The opposite, for a block that is going to have holes. Requires: whole pages.
void prefer_small_pages(void* block, size_t bytes);

}  // namespace ram
