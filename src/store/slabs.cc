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

}  // namespace

struct Slabs::Slab {
  Slab* next = nullptr;  // in its list
  Slab* previous = nullptr;
  void* released = nullptr;  // each holds the one that was released before it
  char* fresh = nullptr;     // from here on nothing was handed out yet
  uint32_t blocks = 0;
  uint32_t taken = 0;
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
  void* const recent = std::exchange(recent_[(bytes - 1) / kStepBytes], nullptr);
  return recent != nullptr ? recent : take_from_slab(bytes);
}

void Slabs::release(void* block, size_t bytes) {
  const size_t size = (bytes - 1) / kStepBytes;
  recent_groups_ |= uint64_t{1} << (size / kSizesInGroup);
  if (void* const older = std::exchange(recent_[size], block)) return_to_slab(older, bytes);
}

void Slabs::return_recent() {
  for (; recent_groups_ != 0; recent_groups_ &= recent_groups_ - 1) {
    const size_t first = static_cast<size_t>(std::countr_zero(recent_groups_)) * kSizesInGroup;
    for (size_t size = first; size < first + kSizesInGroup; ++size) {
      if (void* const block = std::exchange(recent_[size], nullptr)) {
        return_to_slab(block, (size + 1) * kStepBytes);
      }
    }
  }
}

[[gnu::noinline]] void* Slabs::take_from_slab(size_t bytes) {
  List& with_room = with_room_for(bytes);
  if (with_room.first() == nullptr) {
    Slab& slab = take_empty();
    Region& region = Region::of(&slab);
    slab = {.fresh = region.begin_of(slab),
            .blocks = static_cast<uint32_t>(region.bytes_of(slab) / cost(bytes))};
    with_room.add(slab);
  }
  Slab& slab = *with_room.first();
  if (++slab.taken == slab.blocks) with_room.remove(slab);
  void* block = slab.released;
  if (block == nullptr) {
    block = std::exchange(slab.fresh, slab.fresh + cost(bytes));
  } else {
    std::memcpy(&slab.released, block, sizeof slab.released);
  }
  if (const Slab* const next = with_room.first()) {
    prefetch_for_write(next->released != nullptr ? next->released : next->fresh,
                       std::min(bytes, kPrefetchedBytesMax));
  }
  return block;
}

[[gnu::noinline]] void Slabs::return_to_slab(void* block, size_t bytes) {
  Slab& slab = Region::of(block).slab_of(block);
  RAM_CHECK(slab.taken > 0);
  std::memcpy(block, &slab.released, sizeof slab.released);
  slab.released = block;
  if (slab.taken-- == slab.blocks) with_room_for(bytes).add(slab);
  if (slab.taken > 0) return;
  with_room_for(bytes).remove(slab);
  empty_.add(slab);
}

bool Slabs::give_back(size_t& budget) {
  return_recent();
  for (; budget > 0 && empty_.size() > kEmptySlabsKept; --budget) make_bare(*empty_.first());
  return empty_.size() > kEmptySlabsKept;
}

size_t Slabs::held_bytes() const {
  return (regions_ * kSlabsInRegion - bare_.size()) * kSlabBytes;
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
