#include "script/block_arena.h"

#include <cstring>
#include <new>
#include <utility>

#include "base/check.h"

namespace ram::script {

void BlockArena::PageSet::insert(size_t number) {
  words_[number / kWordBits] |= uint64_t{1} << (number % kWordBits);
  used_words_ |= uint64_t{1} << (number / kWordBits);
}

void BlockArena::PageSet::erase(size_t number) {
  uint64_t& word = words_[number / kWordBits];
  word &= ~(uint64_t{1} << (number % kWordBits));
  if (word == 0) used_words_ &= ~(uint64_t{1} << (number / kWordBits));
}

size_t BlockArena::PageSet::take_lowest() {
  const auto word = static_cast<size_t>(std::countr_zero(used_words_));
  const size_t number = word * kWordBits + static_cast<size_t>(std::countr_zero(words_[word]));
  erase(number);
  return number;
}

// A page is not touched, and so not resident, until all lower ones are in use.
BlockArena::BlockArena(size_t pages)
    : memory_(pages == 0 ? nullptr : new (std::nothrow) PageBytes[pages]),
      bytes_(memory_ == nullptr ? 0 : pages * kPageBytes) {
  RAM_CHECK(pages <= kPagesMax);
  for (size_t number = 0; number < bytes_ / kPageBytes; ++number) empty_.insert(number);
}

[[gnu::noinline]] void* BlockArena::reallocate(void* block, size_t wanted) {
  if (!contains(block)) return std::realloc(block, wanted);
  const size_t capacity = pages_[offset_of(block) / kPageBytes].units * kUnitBytes;
  if (wanted <= capacity) return block;
  void* const moved = allocate(wanted);
  if (moved == nullptr) return nullptr;
  std::memcpy(moved, block, capacity);
  release(block);
  return moved;
}

[[gnu::noinline]] bool BlockArena::refill(size_t units) {
  size_t number = 0;
  if (!partly_free_[units].empty()) {
    number = partly_free_[units].take_lowest();
  } else if (!empty_.empty()) {
    number = empty_.take_lowest();
    pages_[number] = {.free = kBlockStarts[units], .units = units};
  } else {
    return false;
  }
  supplies_[units] = {.page = memory_[number].bytes.data(),
                      .free = std::exchange(pages_[number].free, 0)};
  return true;
}

[[gnu::noinline]] void BlockArena::make_empty(size_t number) {
  partly_free_[pages_[number].units].erase(number);
  empty_.insert(number);
}

}  // namespace ram::script
