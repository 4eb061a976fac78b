// Small blocks, without a header each, and in large pages once there are many.
//
// A *region* is one large page; its first small page describes its *slabs*, each of which is cut
// into blocks of one size. So a block's address says whose it is, and lookups all over a large
// table miss the cache, but seldom the processor's table of pages as well.
//
// A slab is full, or in one of the lists: of those of its size that have room, of the empty ones,
// or of the bare ones, whose pages the system has. A region that is all bare is unmapped.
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

namespace ram::store {

class Slabs {
 public:
  static constexpr size_t kStepBytes = 8;
  static constexpr size_t kBlockBytesMax = 2048;
  static constexpr size_t kSlabBytes = size_t{64} << 10;

  Slabs() = default;
  Slabs(const Slabs&) = delete;
  ~Slabs();  // requires: all blocks were released

  // What a block of `bytes` takes.
  static constexpr size_t cost(size_t bytes) {
    return (bytes + kStepBytes - 1) / kStepBytes * kStepBytes;
  }
  // Aligned to any power of two that cost(bytes) is a multiple of. Requires: `bytes` is 1 to
  // kBlockBytesMax.
  void* allocate(size_t bytes);
  // Overwrites the first eight bytes.
  void release(void* block, size_t bytes);

  // Gives the pages of an empty slab back to the system for each of `budget`, but for a few that
  // are kept for what comes next. True: more to do.
  bool give_back(size_t& budget);

  // Of slabs that are not bare.
  size_t held_bytes() const;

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

  List& with_room_for(size_t bytes) { return with_room_[(bytes - 1) / kStepBytes]; }
  void* take_from_slab(size_t bytes);
  void return_to_slab(void* block, size_t bytes);
  void return_recent();
  Slab& take_empty();
  void map_region();
  void make_bare(Slab& slab);

  std::array<List, kBlockBytesMax / kStepBytes> with_room_;
  std::array<void*, kBlockBytesMax / kStepBytes> recent_{};
  // A bit for each group of sizes that may have a recent block.
  uint64_t recent_groups_ = 0;
  List empty_;
  List bare_;
  size_t regions_ = 0;
};

}  // namespace ram::store
