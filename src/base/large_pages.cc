#include "base/large_pages.h"

#include <cstdint>

#include "base/platform.h"

namespace ram {

void prefer_large_pages(void* block, size_t bytes) {
  // Whole ones only: what is around belongs to others.
  const auto begin = reinterpret_cast<uintptr_t>(block);
  const uintptr_t first = (begin + kLargePageBytes - 1) / kLargePageBytes * kLargePageBytes;
  const uintptr_t end = (begin + bytes) / kLargePageBytes * kLargePageBytes;
  // A wish: nothing is lost where it is refused.
  if (first < end) {
    platform::advise_large_pages(static_cast<char*>(block) + (first - begin), end - first, true);
  }
}

void prefer_small_pages(void* block, size_t bytes) {
  platform::advise_large_pages(block, bytes, false);
}

}  // namespace ram
