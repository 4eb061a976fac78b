#include "base/large_pages.h"

#include <cstdint>

#include "base/platform.h"

namespace ram {

void prefer_large_pages(void* block, size_t bytes) {
  // Only whole huge pages, because the memory around the block belongs to other allocations.
  const auto begin = reinterpret_cast<uintptr_t>(block);
  const uintptr_t first = (begin + kLargePageBytes - 1) / kLargePageBytes * kLargePageBytes;
  const uintptr_t end = (begin + bytes) / kLargePageBytes * kLargePageBytes;
  // This is only a hint, so a refusal is harmless.
  if (first < end) {
    platform::advise_large_pages(static_cast<char*>(block) + (first - begin), end - first, true);
  }
}

void prefer_small_pages(void* block, size_t bytes) {
  platform::advise_large_pages(block, bytes, false);
}

}  // namespace ram
