#include "base/large_pages.h"

#include <cstdint>
#include <span>

#include "base/platform.h"

namespace ram {
namespace {

// Only whole huge pages, because the memory around the block belongs to other allocations.
std::span<char> large_pages_in(void* block, size_t bytes) {
  const auto begin = reinterpret_cast<uintptr_t>(block);
  const uintptr_t first = (begin + kLargePageBytes - 1) / kLargePageBytes * kLargePageBytes;
  const uintptr_t end = (begin + bytes) / kLargePageBytes * kLargePageBytes;
  if (first >= end) return {};
  return {static_cast<char*>(block) + (first - begin), end - first};
}

}  // namespace

// This is only a hint, so a refusal is harmless.
void prefer_large_pages(void* block, size_t bytes) {
  const std::span<char> pages = large_pages_in(block, bytes);
  if (!pages.empty()) platform::advise_large_pages(pages.data(), pages.size(), true);
}

void populate_large_pages(void* block, size_t bytes) {
  const std::span<char> pages = large_pages_in(block, bytes);
  if (pages.empty()) return;
  platform::advise_large_pages(pages.data(), pages.size(), true);
  for (size_t at = 0; at < pages.size(); at += kLargePageBytes) {
    static_cast<volatile char*>(pages.data())[at] = 0;
  }
  platform::advise_large_pages(pages.data(), pages.size(), false);
}

void prefer_small_pages(void* block, size_t bytes) {
  platform::advise_large_pages(block, bytes, false);
}

}  // namespace ram
