// Memory for one Lua state. Small blocks come from an arena of a fixed size while it has room, and
// all others from malloc.
//
// A script leaves hundreds of small objects, and the collector visits them in the reverse order of
// their creation. With free lists, each allocation and each visit is a cache miss. So a page has
// blocks of one size, hands them out in the order of their addresses, and notes the free ones in a
// bitmap.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>

#include "base/sanitizer.h"

namespace ram::script {

class BlockArena {
 public:
  static constexpr size_t kPageBytes = 2'048;
  static constexpr size_t kPagesMax = 1'024;
  // The sanitizer sees a use after a free only in the blocks of malloc.
  static constexpr size_t kUsualPages = kAddressSanitizer ? 0 : kPagesMax;

  explicit BlockArena(size_t pages = kUsualPages);

  // Like realloc(). Requires: `wanted` is not 0.
  void* resize(void* block, size_t wanted) {
    return block == nullptr ? allocate(wanted) : reallocate(block, wanted);
  }

  // Like free().
  void release(void* block) {
    if (!contains(block)) return std::free(block);
    const size_t number = offset_of(block) / kPageBytes;
    Page& page = pages_[number];
    if (page.free == 0) partly_free_[page.units].insert(number);
    page.free |= uint64_t{1} << (offset_of(block) % kPageBytes / kUnitBytes);
    if (page.free == kBlockStarts[page.units]) make_empty(number);
  }

  bool contains(const void* block) const { return offset_of(block) < bytes_; }

 private:
  static constexpr size_t kUnitsInPage = 64;
  static constexpr size_t kUnitBytes = kPageBytes / kUnitsInPage;
  static constexpr size_t kUnitsMax = 10;  // of a block
  // By the size of the blocks: a bit for each unit of a page at which one starts.
  static constexpr auto kBlockStarts = [] {
    std::array<uint64_t, kUnitsMax + 1> starts{};
    for (size_t units = 1; units <= kUnitsMax; ++units) {
      for (size_t at = 0; at + units <= kUnitsInPage; at += units) starts[units] |= 1ULL << at;
    }
    return starts;
  }();

  struct alignas(64) PageBytes {
    std::array<char, kPageBytes> bytes;
  };
  struct Page {
    uint64_t free = 0;  // without the blocks that a Supply has
    size_t units = 0;   // of each block
  };
  // The free blocks of one page that are handed out next.
  struct Supply {
    char* page = nullptr;
    uint64_t free = 0;
  };
  // A set of page numbers.
  class PageSet {
   public:
    bool empty() const { return used_words_ == 0; }
    void insert(size_t number);
    void erase(size_t number);
    // Requires: !empty().
    size_t take_lowest();

   private:
    static constexpr size_t kWordBits = 64;
    static_assert(kPagesMax <= kWordBits * kWordBits);

    uint64_t used_words_ = 0;  // a bit for each word that is not 0
    std::array<uint64_t, kPagesMax / kWordBits> words_{};
  };

  void* allocate(size_t bytes) {
    if (bytes > kUnitsMax * kUnitBytes) return std::malloc(bytes);
    const size_t units = (bytes + kUnitBytes - 1) / kUnitBytes;
    Supply& supply = supplies_[units];
    if (supply.free == 0 && !refill(units)) return std::malloc(bytes);
    const auto first = static_cast<size_t>(std::countr_zero(supply.free));
    supply.free &= supply.free - 1;
    // The block that is handed out a few calls later.
    __builtin_prefetch(supply.page + std::min(first + 4 * units, kUnitsInPage) * kUnitBytes, 1);
    return supply.page + first * kUnitBytes;
  }
  void* reallocate(void* block, size_t wanted);
  // False: the arena has no room for a block of that size.
  bool refill(size_t units);
  void make_empty(size_t number);
  size_t offset_of(const void* block) const {
    return reinterpret_cast<uintptr_t>(block) - reinterpret_cast<uintptr_t>(memory_.get());
  }

  const std::unique_ptr<PageBytes[]> memory_;
  const size_t bytes_;
  // Both by the size of the blocks, in units.
  std::array<Supply, kUnitsMax + 1> supplies_{};
  std::array<PageSet, kUnitsMax + 1> partly_free_{};
  PageSet empty_;
  std::array<Page, kPagesMax> pages_{};
};

}  // namespace ram::script
