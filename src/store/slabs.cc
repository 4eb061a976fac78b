#include "store/slabs.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <new>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/large_pages.h"
#include "base/platform.h"
#include "base/prefetch.h"
#include "store/upkeep.h"

namespace ram::store {
namespace {

constexpr size_t kRegionBytes = kLargePageBytes;
constexpr size_t kSmallPageBytes = 4096;
constexpr size_t kRegionHeadBytes = kSmallPageBytes;
constexpr size_t kSlabsInRegionMax = kRegionBytes / Slabs::kSlabBytes;
// A store that needs no more takes small pages, and only those that it touches.
constexpr size_t kSmallRegions = 2;
// With more regions than this, a wide slab gets its pages in one system call.
constexpr size_t kUnpopulatedRegions = 16;
// Up to here, the next whole fraction of a narrow slab is at most a sixteenth larger. That includes
// a value of 4 KiB with its header.
constexpr size_t kNarrowBytesMax = Slabs::kSlabBytes / 15 / Slabs::kStepBytes * Slabs::kStepBytes;
// Of the next block. The processor prefetches the rest of a longer one by itself.
constexpr size_t kPrefetchedBytesMax = 512;
constexpr size_t kSizesInGroup = Slabs::kBlockBytesMax / Slabs::kStepBytes / 64;
static_assert(Slabs::kBlockBytesMax / Slabs::kStepBytes % 64 == 0);

constexpr size_t round_up_to(size_t bytes, size_t step) {
  return (bytes + step - 1) / step * step;
}

struct CoarseSize {
  size_t number;  // from 0
  size_t bytes;
};

// Narrow slabs have sizes that divide them. Wide ones have sixteen sizes between two powers of two.
constexpr CoarseSize coarse_size(size_t bytes) {
  if (bytes <= kNarrowBytesMax) {
    const size_t blocks = Slabs::kSlabBytes / Slabs::cost(bytes);
    return {Slabs::kSlabBytes / Slabs::kBlockBytesMax - 1 - blocks,
            Slabs::kSlabBytes / blocks / Slabs::kStepBytes * Slabs::kStepBytes};
  }
  constexpr size_t kSteps = 16;
  const size_t step = std::bit_floor(bytes - 1) / kSteps;
  const auto doublings =
      static_cast<size_t>(std::countr_zero(step * kSteps / Slabs::kBlockBytesMax));
  const size_t steps = (bytes - 1) / step;
  return {doublings * kSteps + steps - kSteps, (steps + 1) * step};
}
static_assert(coarse_size(kNarrowBytesMax).number + 1 == coarse_size(kNarrowBytesMax + 1).number);

}  // namespace

struct Slabs::Slab {
  Slab* next = nullptr;  // in its list
  Slab* previous = nullptr;
  void* released = nullptr;  // a free list: each block points to the one released before it
  char* fresh = nullptr;     // blocks from here on have never been allocated
  uint32_t blocks = 0;
  uint32_t taken = 0;
  uint32_t held_bytes = 0;  // from its beginning
  bool is_closed = false;

  // The block that is handed out next.
  const char* next_block() const {
    return released != nullptr ? static_cast<const char*>(released) : fresh;
  }
};

struct Slabs::Region {
  static Region& of(void* within) {
    const size_t offset = reinterpret_cast<uintptr_t>(within) % kRegionBytes;
    return *reinterpret_cast<Region*>(static_cast<char*>(within) - offset);
  }
  // `shift` is slab_shift, which a caller may know without a cache miss.
  Slab& slab_of(const void* block, uint32_t shift) {
    return slabs[reinterpret_cast<uintptr_t>(block) % kRegionBytes >> shift];
  }
  char* end_of(const Slab& slab) {
    return reinterpret_cast<char*>(this) +
           (static_cast<size_t>(&slab + 1 - slabs.data()) << slab_shift);
  }
  size_t bytes_of(const Slab& slab) const {
    return (size_t{1} << slab_shift) - (&slab == slabs.data() ? kRegionHeadBytes : 0);
  }
  char* begin_of(const Slab& slab) { return end_of(slab) - bytes_of(slab); }
  std::span<Slab> all_slabs() { return {slabs.data(), kRegionBytes >> slab_shift}; }

  std::array<Slab, kSlabsInRegionMax> slabs{};
  uint32_t slab_shift = 0;
  size_t bare = 0;
  size_t place = 0;        // in regions_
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

size_t Slabs::Pool::slabs_in_region() const {
  return kRegionBytes >> slab_shift;
}

Slabs::~Slabs() {
  size_t budget = SIZE_MAX;
  give_back(budget, Keeps::kNone);
  RAM_CHECK(regions_.empty() && held_bytes_ == 0);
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
  static_assert(coarse_size(kCoarseBytesMax).number + 1 == kCoarseSizes);
  RAM_CHECK(bytes > kBlockBytesMax && bytes <= kCoarseBytesMax);
  const CoarseSize size = coarse_size(bytes);
  SizeClass& slabs = sizes_[kFineSizes + size.number];
  void* const block = take_from_slab(slabs, size.bytes);
  // A large value's reference counts lie at the end of its block, and are written first.
  if (const Slab* const next = slabs.open.first()) {
    prefetch_for_write(next->next_block() + bytes - kPrefetchStride, kPrefetchStride);
  }
  return block;
}

void Slabs::release_coarse(void* block, size_t bytes) {
  RAM_CHECK(bytes > kBlockBytesMax && bytes <= kCoarseBytesMax);
  const CoarseSize size = coarse_size(bytes);
  return_to_slab(sizes_[kFineSizes + size.number], block, size.bytes);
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
    prefetch_for_write(next->next_block(), std::min(bytes, kPrefetchedBytesMax));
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
  const bool is_wide = bytes > kNarrowBytesMax;
  size.slab_shift = is_wide ? kWideShift : kNarrowShift;
  size.slab_bytes = static_cast<uint32_t>((size_t{1} << size.slab_shift) / bytes * bytes);
  Slab& slab = take_empty(pool_of(size));
  Region& region = Region::of(&slab);
  slab = {.fresh = region.begin_of(slab),
          .blocks = static_cast<uint32_t>(region.bytes_of(slab) / bytes),
          .held_bytes = slab.held_bytes};
  const size_t needed =
      is_wide ? round_up_to(slab.blocks * bytes, kSmallPageBytes) : region.bytes_of(slab);
  if (needed < slab.held_bytes) upkeep::discard(slab.fresh + needed, slab.held_bytes - needed);
  // Large values soon touch every page, and one system call costs less than a fault for each.
  if (bytes > kBlockBytesMax && slab.held_bytes == 0 &&
      pool_of(size).regions > (is_wide ? kUnpopulatedRegions : kSmallRegions)) {
    platform::populate_pages(slab.fresh, needed);
  }
  hold(slab, needed);
  size.free_bytes += slab.blocks * bytes;
  size.open.add(slab);
}

[[gnu::noinline]] void Slabs::return_to_slab(SizeClass& size, void* block, size_t bytes) {
  Slab& slab = Region::of(block).slab_of(block, size.slab_shift);
  RAM_CHECK(slab.taken > 0);
  std::memcpy(block, &slab.released, sizeof slab.released);
  slab.released = block;
  size.free_bytes += bytes;
  if (slab.taken-- == slab.blocks) size.open.add(slab);
  if (slab.taken > 0) return;
  size.free_bytes -= slab.blocks * bytes;
  if (slab.is_closed) --closed_;
  (slab.is_closed ? size.closed : size.open).remove(slab);
  pool_of(size).empty.add(slab);
}

// Any slabs will do: none has more bytes to move than it frees.
bool Slabs::close_spare(size_t& budget) {
  return_recent();
  for (SizeClass& size : sizes_) {
    // Each slab has less than slab_bytes free, so some stay open.
    for (; size.closed.size() < size.spare_slabs(); --budget) {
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
  Region& region = Region::of(const_cast<void*>(within));
  return region.slab_of(within, region.slab_shift).is_closed;
}

bool Slabs::give_back(size_t& budget, Keeps keeps) {
  return_recent();
  for (; budget > 0 && can_give_back(keeps); --budget) {
    const bool is_wide = wide_.empty.size() << kWideShift > narrow_.empty.size() << kNarrowShift;
    Pool& pool = is_wide ? wide_ : narrow_;
    make_bare(pool, *pool.empty.first());
  }
  return can_give_back(keeps);
}

bool Slabs::can_give_back(Keeps keeps) const {
  const size_t kept_bytes = keeps == Keeps::kSome ? kRegionBytes : 0;
  return narrow_.empty.size() > kept_bytes >> kNarrowShift ||
         wide_.empty.size() > kept_bytes >> kWideShift;
}

bool Slabs::drop(size_t& budget) {
  recent_groups_ = 0;
  narrow_.empty = wide_.empty = {};
  for (; budget > 0 && !regions_.empty(); --budget) unmap_region(*regions_.back());
  return !regions_.empty();
}

size_t Slabs::spare_bytes() const {
  if (held_bytes_ == 0) return 0;
  size_t bytes = (narrow_.empty.size() << kNarrowShift) + (wide_.empty.size() << kWideShift);
  for (const SizeClass& size : sizes_) bytes += size.spare_slabs() * size.slab_bytes;
  return std::min(bytes, held_bytes_);
}

size_t Slabs::closable_bytes() const {
  size_t bytes = 0;
  for (const SizeClass& size : sizes_) {
    const size_t slabs = size.spare_slabs();
    bytes += (slabs - std::min(slabs, size.closed.size())) * size.slab_bytes;
  }
  return bytes;
}

[[gnu::noinline]] Slabs::Slab& Slabs::take_empty(Pool& pool) {
  if (pool.empty.first() == nullptr) return_recent();
  if (Slab* const slab = pool.empty.first()) {
    pool.empty.remove(*slab);
    return *slab;
  }
  if (pool.bare.first() == nullptr) map_region(pool);
  Slab& slab = *pool.bare.first();
  pool.bare.remove(slab);
  Region& region = Region::of(&slab);
  if (--region.bare == 0 && std::exchange(region.has_holes, false) && &pool == &narrow_ &&
      pool.regions > kSmallRegions) {
    prefer_large_pages(&region, kRegionBytes);
  }
  return slab;
}

void Slabs::map_region(Pool& pool) {
  static_assert(sizeof(Region) <= kRegionHeadBytes && kSlabBytes == size_t{1} << kNarrowShift);
  void* const at = upkeep::map_aligned(kRegionBytes);
  const bool is_large_page = ++pool.regions > kSmallRegions && &pool == &narrow_;
  is_large_page ? prefer_large_pages(at, kRegionBytes) : prefer_small_pages(at, kRegionBytes);
  Region& region = *new (at) Region{.slab_shift = pool.slab_shift, .bare = pool.slabs_in_region()};
  region.place = regions_.size();
  regions_.push_back(&region);
  held_bytes_ += kRegionHeadBytes;
  for (Slab& slab : region.all_slabs()) {
    pool.bare.add(slab);
    if (is_large_page) hold(slab, region.bytes_of(slab));  // the first touch makes all resident
  }
}

void Slabs::make_bare(Pool& pool, Slab& slab) {
  pool.empty.remove(slab);
  pool.bare.add(slab);
  Region& region = Region::of(&slab);
  if (++region.bare < pool.slabs_in_region()) {
    // Otherwise the kernel would fill the hole to restore the huge page.
    if (!std::exchange(region.has_holes, true)) prefer_small_pages(&region, kRegionBytes);
    upkeep::discard(region.begin_of(slab), region.bytes_of(slab));
    return hold(slab, 0);
  }
  for (Slab& each : region.all_slabs()) pool.bare.remove(each);
  --pool.regions;
  unmap_region(region);
}

void Slabs::unmap_region(Region& region) {
  for (Slab& slab : region.all_slabs()) hold(slab, 0);
  held_bytes_ -= kRegionHeadBytes;
  regions_.back()->place = region.place;
  regions_[region.place] = regions_.back();
  regions_.pop_back();
  upkeep::unmap(&region, kRegionBytes);
}

void Slabs::hold(Slab& slab, size_t bytes) {
  held_bytes_ = held_bytes_ - slab.held_bytes + bytes;
  slab.held_bytes = static_cast<uint32_t>(bytes);
}

}  // namespace ram::store
