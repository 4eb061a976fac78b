#include "store/slabs.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/large_pages.h"
#include "base/prefetch.h"
#include "store/upkeep.h"

namespace ram::store {
namespace {

constexpr size_t kRegionBytes = kLargePageBytes;
constexpr size_t kRegionHeadBytes = 4096;
constexpr size_t kSlabsInRegion = kRegionBytes / Slabs::kSlabBytes;
// A store that needs no more takes small pages, and only those that it touches.
constexpr size_t kSmallRegions = 2;
constexpr size_t kEmptySlabsKept = kSlabsInRegion;
// Of the next block. The processor prefetches the rest of a longer one by itself.
constexpr size_t kPrefetchedBytesMax = 512;
constexpr size_t kSizesInGroup = Slabs::kBlockBytesMax / Slabs::kStepBytes / 64;
static_assert(Slabs::kBlockBytesMax / Slabs::kStepBytes % 64 == 0);

size_t coarse_blocks_in_slab(size_t bytes) {
  RAM_CHECK(bytes > Slabs::kBlockBytesMax && bytes <= Slabs::kCoarseBytesMax);
  return Slabs::kSlabBytes / Slabs::cost(bytes);
}

size_t coarse_bytes(size_t blocks_in_slab) {
  return Slabs::kSlabBytes / blocks_in_slab / Slabs::kStepBytes * Slabs::kStepBytes;
}

}  // namespace

struct Slabs::Slab {
  Slab* next = nullptr;  // in its list
  Slab* previous = nullptr;
  void* released = nullptr;  // each holds the one that was released before it
  char* fresh = nullptr;     // from here on nothing was handed out yet
  uint32_t blocks = 0;
  uint32_t taken = 0;
  bool is_closed = false;
};

struct Slabs::Region {
  static Region& of(void* within) {
    const size_t offset = reinterpret_cast<uintptr_t>(within) % kRegionBytes;
    return *reinterpret_cast<Region*>(static_cast<char*>(within) - offset);
  }
  Slab& slab_of(const void* block) {
    return slabs[reinterpret_cast<uintptr_t>(block) % kRegionBytes / kSlabBytes];
  }
  char* end_of(const Slab& slab) {
    return reinterpret_cast<char*>(this) +
           static_cast<size_t>(&slab + 1 - slabs.data()) * kSlabBytes;
  }
  size_t bytes_of(const Slab& slab) const {
    return &slab == slabs.data() ? kSlabBytes - kRegionHeadBytes : kSlabBytes;
  }
  char* begin_of(const Slab& slab) { return end_of(slab) - bytes_of(slab); }

  std::array<Slab, kSlabsInRegion> slabs;
  size_t bare = kSlabsInRegion;
  bool has_holes = false;  // pages were given back
};

void Slabs::List::add(Slab& slab) {
  slab.previous = nullptr;
  slab.next = std::exchange(first_, &slab);
  if (slab.next != nullptr) slab.next->previous = &slab;
  ++size_;
}

void Slabs::List::remove(Slab& slab) {
  (slab.previous == nullptr ? first_ : slab.previous->next) = slab.next;
  if (slab.next != nullptr) slab.next->previous = slab.previous;
  --size_;
}

Slabs::~Slabs() {
  return_recent();
  while (empty_.first() != nullptr) make_bare(*empty_.first());
  RAM_CHECK(regions_ == 0);
}

void* Slabs::allocate(size_t bytes) {
  const size_t size = (bytes - 1) / kStepBytes;
  void* const recent = std::exchange(recent_[size], nullptr);
  return recent != nullptr ? recent : take_from_slab(sizes_[size], cost(bytes));
}

void Slabs::release(void* block, size_t bytes) {
  const size_t size = (bytes - 1) / kStepBytes;
  if (closed_ == 0 || !is_closed(block)) [[likely]] {
    recent_groups_ |= uint64_t{1} << (size / kSizesInGroup);
    block = std::exchange(recent_[size], block);
  }
  if (block != nullptr) return_to_slab(sizes_[size], block, cost(bytes));
}

void* Slabs::allocate_coarse(size_t bytes) {
  const size_t blocks = coarse_blocks_in_slab(bytes);
  return take_from_slab(sizes_[kFineSizes + blocks], coarse_bytes(blocks));
}

void Slabs::release_coarse(void* block, size_t bytes) {
  const size_t blocks = coarse_blocks_in_slab(bytes);
  return_to_slab(sizes_[kFineSizes + blocks], block, coarse_bytes(blocks));
}

void Slabs::return_recent() {
  for (; recent_groups_ != 0; recent_groups_ &= recent_groups_ - 1) {
    const size_t first = static_cast<size_t>(std::countr_zero(recent_groups_)) * kSizesInGroup;
    for (size_t size = first; size < first + kSizesInGroup; ++size) {
      if (void* const block = std::exchange(recent_[size], nullptr)) {
        return_to_slab(sizes_[size], block, (size + 1) * kStepBytes);
      }
    }
  }
}

[[gnu::noinline]] void* Slabs::take_from_slab(SizeClass& size, size_t bytes) {
  if (size.open.first() == nullptr) open_slab(size, bytes);
  Slab& slab = *size.open.first();
  size.free_bytes -= bytes;
  if (++slab.taken == slab.blocks) size.open.remove(slab);
  void* block = slab.released;
  if (block == nullptr) {
    block = std::exchange(slab.fresh, slab.fresh + bytes);
  } else {
    std::memcpy(&slab.released, block, sizeof slab.released);
  }
  if (const Slab* const next = size.open.first()) {
    prefetch_for_write(next->released != nullptr ? next->released : next->fresh,
                       std::min(bytes, kPrefetchedBytesMax));
  }
  return block;
}

[[gnu::noinline]] void Slabs::open_slab(SizeClass& size, size_t bytes) {
  if (Slab* const closed = size.closed.first()) {
    size.closed.remove(*closed);
    closed->is_closed = false;
    --closed_;
    return size.open.add(*closed);
  }
  Slab& slab = take_empty();
  Region& region = Region::of(&slab);
  slab = {.fresh = region.begin_of(slab),
          .blocks = static_cast<uint32_t>(region.bytes_of(slab) / bytes)};
  size.free_bytes += slab.blocks * bytes;
  size.open.add(slab);
}

[[gnu::noinline]] void Slabs::return_to_slab(SizeClass& size, void* block, size_t bytes) {
  Slab& slab = Region::of(block).slab_of(block);
  RAM_CHECK(slab.taken > 0);
  std::memcpy(block, &slab.released, sizeof slab.released);
  slab.released = block;
  size.free_bytes += bytes;
  if (slab.taken-- == slab.blocks) size.open.add(slab);
  if (slab.taken > 0) return;
  size.free_bytes -= slab.blocks * bytes;
  if (slab.is_closed) --closed_;
  (slab.is_closed ? size.closed : size.open).remove(slab);
  empty_.add(slab);
}

// Any slabs will do: none has more bytes to move than it frees.
bool Slabs::close_spare(size_t& budget) {
  return_recent();
  for (SizeClass& size : sizes_) {
    // Each slab has less than kSlabBytes free, so some stay open.
    for (; size.closed.size() < size.free_bytes / kSlabBytes; --budget) {
      if (budget == 0) return true;
      Slab& slab = *size.open.first();
      size.open.remove(slab);
      slab.is_closed = true;
      size.closed.add(slab);
      ++closed_;
    }
  }
  return false;
}

[[gnu::noinline]] bool Slabs::is_closed(const void* within) {
  return Region::of(const_cast<void*>(within)).slab_of(within).is_closed;
}

bool Slabs::give_back(size_t& budget) {
  return_recent();
  for (; budget > 0 && can_give_back(); --budget) make_bare(*empty_.first());
  return can_give_back();
}

bool Slabs::can_give_back() const {
  return empty_.size() > kEmptySlabsKept;
}

size_t Slabs::held_bytes() const {
  return (regions_ * kSlabsInRegion - bare_.size()) * kSlabBytes;
}

size_t Slabs::spare_bytes() const {
  if (regions_ == 0) return 0;
  size_t slabs = can_give_back() ? empty_.size() - kEmptySlabsKept : 0;
  for (const SizeClass& size : sizes_) slabs += size.free_bytes / kSlabBytes;
  return slabs * kSlabBytes;
}

[[gnu::noinline]] Slabs::Slab& Slabs::take_empty() {
  if (empty_.first() == nullptr) return_recent();
  if (Slab* const slab = empty_.first()) {
    empty_.remove(*slab);
    return *slab;
  }
  if (bare_.first() == nullptr) map_region();
  Slab& slab = *bare_.first();
  bare_.remove(slab);
  Region& region = Region::of(&slab);
  if (--region.bare == 0 && std::exchange(region.has_holes, false) && regions_ > kSmallRegions) {
    prefer_large_pages(&region, kRegionBytes);
  }
  return slab;
}

void Slabs::map_region() {
  static_assert(sizeof(Region) <= kRegionHeadBytes);
  void* const at = upkeep::map_aligned(kRegionBytes);
  if (++regions_ > kSmallRegions) prefer_large_pages(at, kRegionBytes);
  for (Slab& slab : (new (at) Region)->slabs) bare_.add(slab);
}

void Slabs::make_bare(Slab& slab) {
  empty_.remove(slab);
  bare_.add(slab);
  Region& region = Region::of(&slab);
  if (++region.bare < kSlabsInRegion) {
    // Or the system would fill the hole, to have a large page again.
    if (!std::exchange(region.has_holes, true)) prefer_small_pages(&region, kRegionBytes);
    upkeep::discard(region.begin_of(slab), region.bytes_of(slab));
    return;
  }
  for (Slab& each : region.slabs) bare_.remove(each);
  upkeep::unmap(&region, kRegionBytes);
  --regions_;
}

}  // namespace ram::store
