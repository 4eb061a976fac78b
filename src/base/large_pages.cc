#include "base/large_pages.h"

#include <sys/mman.h>

#include <cstdint>

namespace ram {

void prefer_large_pages(void* block, size_t bytes) {
  // Whole ones only: what is around belongs to others.
  const auto begin = reinterpret_cast<uintptr_t>(block);
  const uintptr_t first = (begin + kLargePageBytes - 1) / kLargePageBytes * kLargePageBytes;
  const uintptr_t end = (begin + bytes) / kLargePageBytes * kLargePageBytes;
  // A wish: nothing is lost where it is refused.
  if (first < end) {
    (void)madvise(static_cast<char*>(block) + (first - begin), end - first, MADV_HUGEPAGE);
  }
}

void prefer_small_pages(void* block, size_t bytes) {
  (void)madvise(block, bytes, MADV_NOHUGEPAGE);
}

}  // namespace ram
