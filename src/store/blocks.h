// The memory of one store, and the count of it.
//
// Blocks of up to 64 KiB come from slabs, which compaction keeps dense. Larger ones come from
// malloc, and share few pages with others. Large arrays of buckets come from the kernel, as zeroes
// that cost nothing until they are touched, and are given back a piece at a time.
//
// A block counts with its size and about its allocator's overhead. The count depends on nothing but
// what was asked for. held_bytes() is a second count, of what the blocks really take.
//
// Loop thread only, but for bytes().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "store/shared_slabs.h"
#include "store/slabs.h"

namespace ram::store {

class Blocks {
 public:
  Blocks() = default;
  Blocks(const Blocks&) = delete;
  ~Blocks();

  static constexpr size_t kLineBytes = 64;

  // What `bytes` from malloc take: glibc's header, and its steps of 16.
  static constexpr size_t cost(size_t bytes) {
    return bytes <= 24 ? 32 : (bytes + 8 + 15) & ~size_t{15};
  }
  // What allocate(bytes) takes.
  static constexpr size_t block_cost(size_t bytes) {
    return bytes <= Slabs::kBlockBytesMax ? Slabs::cost(bytes) : cost(bytes);
  }
  // A block of at least 8-byte alignment whose address has 48 bits.
  void* allocate(size_t bytes);
  void release(void* block, size_t bytes);

  // A cache line, aligned.
  static constexpr size_t kLineCost = kLineBytes;
  void* allocate_line();
  void release_line(void* line);

  // Zeroed, aligned to a cache line. Requires: bytes == array_bytes(bytes).
  void* allocate_array(size_t bytes);
  void release_array(void* array, size_t bytes);
  // Unmaps pieces of large arrays that were released, one for each kUnmapCost of `budget`, at least
  // one if any budget is there; and slabs that nobody needs. True: more to do.
  bool give_back(size_t& budget, Slabs::Keeps keeps = Slabs::Keeps::kSome);
  // `bytes`, in whole cache lines or pages.
  static constexpr size_t array_bytes(size_t bytes) {
    const size_t step = bytes < kMapFrom ? kLineBytes : kPageBytes;
    return (bytes + step - 1) / step * step;
  }
  size_t leaving_bytes() const;  // of such arrays

  // Whether all blocks lie in the store's own slabs, so that none needs to be found to be freed.
  bool can_drop() const { return large_values_ == 0 && malloc_blocks_ == 0; }
  // Frees all blocks without looking at them, a region of slabs for each kUnmapCost of `budget`, at
  // least one. Arrays stay. True: more to do. Requires: can_drop(), and nobody uses a block again.
  bool drop(size_t budget);
  bool is_dropped() const { return is_dropped_; }

  // For large values, which are allocated elsewhere. `cost` is as LargeValue::cost().
  void count_large_value(size_t cost, bool lies_in_slab);
  void uncount_large_value(size_t cost, bool lies_in_slab);
  const std::shared_ptr<SharedSlabs>& shared_slabs() const { return shared_slabs_; }

  // As in Slabs, for the store's own slabs and the shared ones together.
  bool close_spare(size_t& budget);
  bool has_closed() const;
  size_t spare_bytes() const;
  size_t closable_bytes() const;

  // Slabs with their holes, arrays, and what comes from malloc.
  size_t held_bytes() const {
    return slabs_.held_bytes() + shared_slabs_->held_bytes() + outside_slabs_;
  }

  // For what is allocated elsewhere and belongs to the store.
  void count_outside(size_t bytes) {
    count(bytes);
    outside_slabs_ += bytes;
  }
  void uncount_outside(size_t bytes) {
    uncount(bytes);
    outside_slabs_ -= bytes;
  }
  // The same, but these leave held_bytes() as it is.
  void count(size_t bytes) { set(this->bytes() + bytes); }
  void uncount(size_t bytes) { set(this->bytes() - bytes); }

  // Any thread.
  size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }  // relaxed: a statistic

  // How much of it the newest state needs; the rest waits to be freed.
  size_t live() const { return live_; }
  void count_live(size_t bytes) { live_ += bytes; }
  void uncount_live(size_t bytes) { live_ -= bytes; }

 private:
  struct Mapping {
    char* at;
    size_t bytes;
  };
  // The unit of counting on every machine, so that all nodes count alike. Real pages may be larger.
  static constexpr size_t kPageBytes = 4096;
  static constexpr size_t kMapFrom = 64 << 10;    // arrays from here on are mappings
  static constexpr size_t kUnmapPiece = 1 << 20;  // some tens of microseconds
  static constexpr size_t kUnmapCost = 256;

  // For more than Slabs::allocate() takes.
  void* allocate_long(size_t bytes);
  void release_long(void* block, size_t bytes);
  // These change only held_bytes().
  void hold_malloc(size_t bytes);
  void unhold_malloc(size_t bytes);

  void set(size_t bytes) { bytes_.store(bytes, std::memory_order_relaxed); }  // one writer

  std::atomic<size_t> bytes_{0};
  size_t live_ = 0;
  size_t outside_slabs_ = 0;
  size_t malloc_blocks_ = 0;
  size_t large_values_ = 0;
  bool is_dropped_ = false;
  std::vector<Mapping> leaving_;
  const std::shared_ptr<SharedSlabs> shared_slabs_ = std::make_shared<SharedSlabs>();
  Slabs slabs_;
};

}  // namespace ram::store
