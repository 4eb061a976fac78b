#include "store/blocks.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <functional>

#include "base/aligned_allocation.h"
#include "base/check.h"
#include "base/large_pages.h"
#include "base/sanitizer.h"
#include "store/upkeep.h"

namespace ram::store {
namespace {

// The address sanitizer knows malloc's blocks, and keeps those that were freed apart for a while.
constexpr size_t kFromSlabsMax = kAddressSanitizer ? 0 : Slabs::kBlockBytesMax;
constexpr size_t kFromCoarseSlabsMax = kAddressSanitizer ? 0 : Slabs::kCoarseBytesMax;

void* checked(void* block) {
  RAM_CHECK(block != nullptr);                               // out of memory ends the process
  RAM_CHECK(reinterpret_cast<uintptr_t>(block) >> 48 == 0);  // buckets have room for no more
  return block;
}

// jemalloc has four sizes between two powers of two.
size_t malloc_rounded(size_t bytes) {
  const size_t step = std::max<size_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + step - 1) / step * step;
}

}  // namespace

Blocks::~Blocks() {
  size_t budget = SIZE_MAX;
  give_back(budget);
  shared_slabs_->abandon();
  RAM_CHECK(bytes() == 0 && outside_slabs_ == 0);
}

void Blocks::hold_malloc(size_t bytes) {
  ++malloc_blocks_;
  outside_slabs_ += malloc_rounded(bytes);
}

void Blocks::unhold_malloc(size_t bytes) {
  --malloc_blocks_;
  outside_slabs_ -= malloc_rounded(bytes);
}

void Blocks::count_large_value(size_t cost, bool lies_in_slab) {
  count(cost);
  ++large_values_;
  if (!lies_in_slab) hold_malloc(cost);
}

void Blocks::uncount_large_value(size_t cost, bool lies_in_slab) {
  uncount(cost);
  --large_values_;
  if (!lies_in_slab) unhold_malloc(cost);
}

void* Blocks::allocate(size_t bytes) {
  count(block_cost(bytes));
  return checked(bytes <= kFromSlabsMax ? slabs_.allocate(bytes) : allocate_long(bytes));
}

[[gnu::noinline]] void* Blocks::allocate_long(size_t bytes) {
  if (bytes <= kFromCoarseSlabsMax) return slabs_.allocate_coarse(bytes);
  hold_malloc(bytes);
  void* block = checked(std::malloc(bytes));
  if (bytes >= kLargePageBytes) populate_large_pages(block, bytes);
  return block;
}

void Blocks::release(void* block, size_t bytes) {
  uncount(block_cost(bytes));
  bytes <= kFromSlabsMax ? slabs_.release(block, bytes) : release_long(block, bytes);
}

[[gnu::noinline]] void Blocks::release_long(void* block, size_t bytes) {
  if (bytes <= kFromCoarseSlabsMax) return slabs_.release_coarse(block, bytes);
  unhold_malloc(bytes);
  std::free(block);
}

void* Blocks::allocate_line() {
  count(kLineCost);
  if (kLineBytes <= kFromSlabsMax) return checked(slabs_.allocate(kLineBytes));
  hold_malloc(kLineBytes);
  return checked(allocate_aligned(kLineBytes, kLineBytes));
}

void Blocks::release_line(void* line) {
  release(line, kLineBytes);
}

void* Blocks::allocate_array(size_t bytes) {
  RAM_CHECK(bytes == array_bytes(bytes));
  count_outside(bytes);
  if (bytes >= kMapFrom) {
    void* const mapped = checked(upkeep::map(bytes));
    prefer_large_pages(mapped, bytes);
    return mapped;
  }
  void* array = checked(allocate_aligned(kLineBytes, bytes));
  std::memset(array, 0, bytes);
  return array;
}

void Blocks::release_array(void* array, size_t bytes) {
  if (bytes >= kMapFrom) {
    leaving_.push_back({static_cast<char*>(array), bytes});  // counted until it is gone
    return;
  }
  uncount_outside(bytes);
  std::free(array);
}

bool Blocks::give_back(size_t& budget, Slabs::Keeps keeps) {
  while (budget > 0 && !leaving_.empty()) {
    Mapping& last = leaving_.back();
    // The odd piece goes first, so that every piece starts on a page boundary, whatever the size.
    const size_t piece = (last.bytes - 1) % kUnmapPiece + 1;
    last.bytes -= piece;
    upkeep::unmap(last.at + last.bytes, piece);
    uncount_outside(piece);
    if (last.bytes == 0) leaving_.pop_back();
    budget -= std::min(budget, kUnmapCost);
  }
  return slabs_.give_back(budget, keeps) || shared_slabs_->give_back(budget, keeps) ||
         !leaving_.empty();
}

bool Blocks::drop(size_t budget) {
  RAM_CHECK(can_drop());
  is_dropped_ = true;
  size_t regions = budget / kUnmapCost + 1;
  const bool has_more = slabs_.drop(regions);
  set(std::min(bytes(), outside_slabs_ + slabs_.held_bytes()));
  return has_more;
}

bool Blocks::close_spare(size_t& budget) {
  return slabs_.close_spare(budget) ||
         shared_slabs_->locked([&](Slabs& shared) { return shared.close_spare(budget); });
}

bool Blocks::has_closed() const {
  return slabs_.has_closed() || shared_slabs_->locked(std::mem_fn(&Slabs::has_closed));
}

size_t Blocks::closable_bytes() const {
  return slabs_.closable_bytes() + shared_slabs_->locked(std::mem_fn(&Slabs::closable_bytes));
}

size_t Blocks::spare_bytes() const {
  return slabs_.spare_bytes() + shared_slabs_->locked(std::mem_fn(&Slabs::spare_bytes));
}

size_t Blocks::leaving_bytes() const {
  size_t bytes = 0;
  for (const Mapping& mapping : leaving_) bytes += mapping.bytes;
  return bytes;
}

}  // namespace ram::store
