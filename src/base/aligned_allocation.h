// Aligned blocks from the allocator that malloc and free belong to.
//
// Not std::aligned_alloc: some builds of jemalloc (conda-forge's, for one) replace free but not
// aligned_alloc, and then crash when they are given glibc's block.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdlib>

namespace ram {

// A block for std::free, or null if memory is exhausted. Requires: `alignment` is a power of two.
inline void* allocate_aligned(size_t alignment, size_t bytes) {
  void* block = nullptr;
  return posix_memalign(&block, std::max(alignment, sizeof(void*)), bytes) == 0 ? block : nullptr;
}

}  // namespace ram
