// A slab allocator for blocks of up to 64 KiB, without per-block headers. Small blocks use huge
// pages once there are many.
//
// A *region* is one huge page. Its first small page describes its *slabs*, each of which is cut
// into blocks of one size. So a block's address identifies its slab, and random lookups in a large
// table miss the cache but seldom the TLB.
//
// A region has *narrow* slabs of 64 KiB, or *wide* ones of 128 KiB for blocks that would not divide
// a narrow one well. Wide slabs have small pages, so the rest behind their last block is only
// address space.
//
// A slab is either full or in one of three lists: partly used slabs of its size, empty slabs, or
// *bare* slabs, whose pages were returned to the system. A region with only bare slabs is unmapped.
//
// Compaction (compaction.h) *closes* as many slabs of a size as the free blocks of that size add up
// to. The other slabs then have room for all their blocks. A closed slab hands out no block, and
// opens again only if its size would otherwise take a new slab. So closing never costs memory.
//
// The block of each size that was released last is probably in the cache. It is handed out next,
// and returns to its slab only when another takes its place, or with give_back().
//
// Source: Bonwick, "The Slab Allocator" (1994).
//
// Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ram::store {

class Slabs {
 public:
  static constexpr size_t kStepBytes = 8;
  static constexpr size_t kBlockBytesMax = 2048;
  static constexpr size_t kSlabBytes = size_t{64} << 10;
  // A value of 64 KiB fits with its header.
  static constexpr size_t kCoarseBytesMax = size_t{68} << 10;

  Slabs() = default;
  Slabs(const Slabs&) = delete;
  ~Slabs();  // requires: all blocks were released or dropped

  // What a block of `bytes` takes.
  static constexpr size_t cost(size_t bytes) {
    return (bytes + kStepBytes - 1) / kStepBytes * kStepBytes;
  }
  // Aligned to any power of two that cost(bytes) is a multiple of. Requires: `bytes` is 1 to
  // kBlockBytesMax.
  void* allocate(size_t bytes);
  // Overwrites the first eight bytes.
  void release(void* block, size_t bytes);
  // The same for more than kBlockBytesMax, up to kCoarseBytesMax. Such a block is rounded up by
  // at most a sixteenth.
  void* allocate_coarse(size_t bytes);
  void release_coarse(void* block, size_t bytes);

  // Closes a slab for each of `budget`. True: more to do.
  bool close_spare(size_t& budget);
  bool has_closed() const { return closed_ > 0; }
  // `within`: any address in a block that was handed out.
  static bool is_closed(const void* within);

  // Returns the pages of one empty slab to the system for each unit of `budget`, except for the
  // slabs that it `keeps` for reuse. Returns true if there is more to do.
  enum class Keeps : uint8_t { kSome, kNone };
  bool give_back(size_t& budget, Keeps keeps = Keeps::kSome);
  bool can_give_back(Keeps keeps = Keeps::kSome) const;

  // Forgets all blocks, and unmaps a region for each of `budget`. True: more to do. Afterwards no
  // block may be allocated or released.
  bool drop(size_t& budget);

  // The most that can be resident, counted in pages of 4 KiB on every machine.
  size_t held_bytes() const { return held_bytes_; }
  // The part of that which compaction can return to the system. O(sizes).
  size_t spare_bytes() const;
  // The part of that which close_spare() would close. O(sizes).
  size_t closable_bytes() const;

 private:
  struct Slab;
  struct Region;
  class List {
   public:
    Slab* first() const { return first_; }
    size_t size() const { return size_; }
    void add(Slab& slab);
    void remove(Slab& slab);

   private:
    Slab* first_ = nullptr;
    size_t size_ = 0;
  };

  // The slabs of one size that are neither full nor empty.
  struct SizeClass {
    List open;
    List closed;
    size_t free_bytes = 0;    // in both
    uint32_t slab_bytes = 0;  // of all blocks of one slab
    uint32_t slab_shift = 0;  // as in its pool

    size_t spare_slabs() const { return free_bytes == 0 ? 0 : free_bytes / slab_bytes; }
  };
  // The regions with slabs of one width.
  struct Pool {
    uint32_t slab_shift;  // log2 of the width
    List empty{};
    List bare{};
    size_t regions = 0;

    size_t slabs_in_region() const;
  };
  static constexpr uint32_t kNarrowShift = 16;
  static constexpr uint32_t kWideShift = 17;
  static constexpr size_t kFineSizes = kBlockBytesMax / kStepBytes;
  static constexpr size_t kCoarseSizes = 81;

  // `bytes` is the size of the class.
  void* take_from_slab(SizeClass& size, size_t bytes);
  void return_to_slab(SizeClass& size, void* block, size_t bytes);
  void open_slab(SizeClass& size, size_t bytes);
  void return_recent();
  Pool& pool_of(const SizeClass& size) { return size.slab_shift == kWideShift ? wide_ : narrow_; }
  Slab& take_empty(Pool& pool);
  void map_region(Pool& pool);
  void unmap_region(Region& region);
  void make_bare(Pool& pool, Slab& slab);
  // Counts `bytes` of the slab as resident, in place of what it had.
  void hold(Slab& slab, size_t bytes);

  std::array<SizeClass, kFineSizes + kCoarseSizes> sizes_;
  std::array<void*, kFineSizes> recent_{};
  // A bit for each group of sizes that may have a recent block.
  uint64_t recent_groups_ = 0;
  size_t closed_ = 0;  // slabs of all sizes
  Pool narrow_{.slab_shift = kNarrowShift};
  Pool wide_{.slab_shift = kWideShift};
  std::vector<Region*> regions_;  // of both pools
  size_t held_bytes_ = 0;
};

}  // namespace ram::store
