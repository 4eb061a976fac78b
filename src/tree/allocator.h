// Where the blocks of trees come from. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ram::tree {

// What every node, and every long element, begins with.
struct Block {
  static constexpr uint8_t kLong = 0xf;

  // Bytes that were allocated for it: a multiple of 8.
  size_t size() const;

  uint64_t birth : 56;  // from Allocator::next_birth()
  uint64_t level : 4;   // of a node, 0 for a leaf; or kLong
  uint64_t order : 4;
};

struct Node;
const Block& block_of(const Node& node);

// Appends the blocks that `block` points to. Each block has one parent in a version of a tree, so a
// stack of them frees a tree in steps of any size.
void list_children(const Block& block, std::vector<const Block*>& children);

class Allocator {
 public:
  Allocator(const Allocator&) = delete;
  Allocator& operator=(const Allocator&) = delete;

  // Aligned to 8. Never null.
  virtual void* allocate(size_t bytes) = 0;
  // Frees a block that no reader has seen.
  virtual void release(const Block& block) = 0;
  // Frees a block once the readers that exist now have finished.
  virtual void retire(const Block& block) = 0;

  // Greater than the birth of every block so far.
  uint64_t next_birth() { return ++birth_; }

  // Readers may now see any block so far. Call it before a committed version is shown to anybody
  // who keeps it beyond the next transaction.
  void expose() { exposed_at_ = next_birth(); }
  bool is_exposed(const Block& block) const { return block.birth < exposed_at_; }

 protected:
  explicit Allocator(uint64_t births_above) : birth_(births_above) {}
  ~Allocator() = default;

 private:
  uint64_t birth_;
  uint64_t exposed_at_ = 0;
};

// For edits that are never committed, on top of the trees of any store. Retired blocks live as long
// as the allocator.
class HeapAllocator final : public Allocator {
 public:
  HeapAllocator();
  ~HeapAllocator();  // requires: all its drafts were discarded

  void* allocate(size_t bytes) override;
  void release(const Block& block) override;
  void retire(const Block& block) override { retired_.push_back(&block); }

  size_t bytes() const { return bytes_; }

 private:
  size_t bytes_ = 0;
  std::vector<const Block*> retired_;
};

}  // namespace ram::tree
