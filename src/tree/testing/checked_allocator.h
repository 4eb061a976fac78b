// An allocator for tests. It knows which blocks exist, and overwrites those that are freed.
#pragma once

#include <cstddef>
#include <cstring>
#include <unordered_map>
#include <vector>

#include "base/check.h"
#include "tree/allocator.h"
#include "tree/draft.h"

namespace ram::tree {

class CheckedAllocator final : public Allocator {
 public:
  CheckedAllocator() : Allocator(0) {}
  ~CheckedAllocator() {
    for (const auto& [block, _] : blocks_) ::operator delete(const_cast<void*>(block));
  }

  void* allocate(size_t bytes) override {
    void* const block = ::operator new(bytes);
    blocks_.emplace(block, bytes);
    bytes_ += bytes;
    ++allocations_;
    return block;
  }
  void release(const Block& block) override {
    const auto found = blocks_.find(&block);
    RAM_CHECK(found != blocks_.end());
    RAM_CHECK(found->second == block.size());
    void* const memory = const_cast<Block*>(&block);
    bytes_ -= found->second;
    explicit_bzero(memory, found->second);
    blocks_.erase(found);
    ::operator delete(memory);
  }
  void retire(const Block& block) override { retired_.push_back(&block); }

  // Commits as a store does: what was replaced stays until end_reads(), if it was published.
  Version commit(Draft& draft, bool publishes = true) {
    draft.commit([&](const Replaced& replaced) {
      std::vector<const Block*> stack{replaced.block};
      while (!stack.empty()) {
        retire(*stack.back());
        stack.pop_back();
        if (replaced.with_children) list_children(*retired_.back(), stack);
      }
    });
    if (publishes) expose();
    return draft.version();
  }
  void end_reads() {
    for (const Block* const block : retired_) release(*block);
    retired_.clear();
  }

  size_t bytes() const { return bytes_; }
  size_t allocations() const { return allocations_; }

 private:
  std::unordered_map<const void*, size_t> blocks_;
  std::vector<const Block*> retired_;
  size_t bytes_ = 0;
  size_t allocations_ = 0;
};

}  // namespace ram::tree
