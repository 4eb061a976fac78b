#include "tree/allocator.h"

#include <new>

#include "base/check.h"

namespace ram::tree {

// No store's births come this far, so a draft never takes a store's block for its own.
HeapAllocator::HeapAllocator() : Allocator(uint64_t{1} << 55) {}

HeapAllocator::~HeapAllocator() {
  for (const Block* block : retired_) release(*block);
  RAM_CHECK(bytes_ == 0);
}

void* HeapAllocator::allocate(size_t bytes) {
  bytes_ += bytes;
  return ::operator new(bytes);
}

void HeapAllocator::release(const Block& block) {
  bytes_ -= block.size();
  ::operator delete(const_cast<Block*>(&block));
}

}  // namespace ram::tree
