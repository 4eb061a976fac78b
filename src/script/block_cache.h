// Memory for one Lua state. It keeps small blocks that were freed, and hands them out again.
//
// Lua's collector frees thousands of blocks in a row, more than malloc's thread cache holds, and
// the next scripts ask for the same sizes.
//
// Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdlib>
#include <new>
#include <utility>

namespace ram::script {

class BlockCache {
 public:
  BlockCache() = default;
  ~BlockCache() {
    for (Kept* next : kept_) {
      while (next != nullptr) std::free(std::exchange(next, next->next));
    }
  }
  BlockCache(const BlockCache&) = delete;
  BlockCache& operator=(const BlockCache&) = delete;

  // Like realloc(). Requires: `wanted` is not 0.
  void* resize(void* block, size_t wanted) {
    if (wanted > kSmallBytes) return std::realloc(block, wanted);
    const size_t units = units_of(wanted);
    Kept*& first = kept_[units];
    if (block != nullptr || first == nullptr) return std::realloc(block, units * kUnitBytes);
    kept_bytes_ -= units * kUnitBytes;
    __builtin_prefetch(first->next);
    return std::exchange(first, first->next);
  }

  // Requires: `block` is null, or resize() has returned it for `size` or more.
  void release(void* block, size_t size) {
    if (block == nullptr) return;
    const size_t units = units_of(size);
    if (size > kSmallBytes || kept_bytes_ + units * kUnitBytes > kKeptBytesMax) {
      return std::free(block);
    }
    kept_[units] = new (block) Kept{.next = kept_[units]};
    kept_bytes_ += units * kUnitBytes;
  }

 private:
  struct Kept {
    Kept* next;
  };

  static constexpr size_t kUnitBytes = 16;
  static constexpr size_t kSmallBytes = 256;
#if defined(__SANITIZE_ADDRESS__)
  static constexpr size_t kKeptBytesMax = 0;  // so that the sanitizer sees each use after a free
#else
  static constexpr size_t kKeptBytesMax = size_t{1} << 20;
#endif

  static size_t units_of(size_t bytes) {
    return (bytes + kUnitBytes - 1) / kUnitBytes;
  }

  std::array<Kept*, kSmallBytes / kUnitBytes + 1> kept_{};  // by their size in units
  size_t kept_bytes_ = 0;
};

}  // namespace ram::script
