#include "store/entry.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "base/copy_bytes.h"
#include "base/large_pages.h"
#include "base/platform.h"
#include "base/sanitizer.h"
#include "store/trees.h"

namespace ram::store {
namespace {

// What shared_ptr adds to an array.
constexpr size_t kCountsBytes = 32;
// From here on, a system call is cheap beside the copy.
constexpr size_t kPopulatedBytesMin = 256 << 10;

bool lies_in_slab(size_t value_bytes) {
  return value_bytes <= LargeValue::kInSlabBytesMax && !kAddressSanitizer;
}

}  // namespace

[[gnu::noinline]] LargeValue* LargeValue::make(Blocks& blocks, std::string_view value) {
  const size_t words = (sizeof(LargeValue) + value.size() + 7) / 8;
  std::shared_ptr<uint64_t[]> block =
      lies_in_slab(value.size())
          ? std::allocate_shared_for_overwrite<uint64_t[]>(
                SharedSlabs::Allocator<uint64_t>(blocks.shared_slabs()), words)
          : std::make_shared_for_overwrite<uint64_t[]>(words);
  void* const start = block.get();
  char* const text = static_cast<char*>(start) + sizeof(LargeValue);
  if (value.size() >= kLargePageBytes) populate_large_pages(text, value.size());
  if (value.size() >= kPopulatedBytesMin) platform::populate_pages(text, value.size());
  value.copy(text, value.size());
  blocks.count_large_value(cost(value.size()), lies_in_slab(value.size()));
  return new (start) LargeValue(SharedBytes(std::move(block), {text, value.size()}));
}

LargeValue* LargeValue::copy(Blocks& blocks) const {
  LargeValue* const made = make(blocks, bytes.view());
  made->cardinality.store(cardinality.load(std::memory_order_relaxed),  // relaxed: a cache
                          std::memory_order_relaxed);
  made->hash = hash;
  made->share = share;
  return made;
}

void LargeValue::let_go(Blocks& blocks) {
  if (--holders > 0) return;
  blocks.uncount_large_value(cost(bytes.size()), lies_in_slab(bytes.size()));
  const SharedBytes keeps_this = bytes;
  std::destroy_at(this);
}

size_t LargeValue::cost(size_t bytes) {
  return Blocks::cost(sizeof(LargeValue)) + Blocks::cost(bytes + kCountsBytes);
}

Entry* Entry::make(Blocks& blocks, const Parts& parts, const Entry* older) {
  const size_t value_bytes = parts.value.size();
  const bool is_large = value_bytes >= kLargeValueBytes;
  const size_t stored = parts.tree != nullptr ? kTreeMark : std::min(value_bytes, kLargeValueBytes);
  const size_t place = value_place(parts.key.size(), stored);
  const uint8_t tag = parts.end ? parts.tag | kEnds : parts.tag;
  void* const block = blocks.allocate(sizeof(Entry) + parts.key.size() + place + tail_bytes(tag));
  auto* const entry = new (block) Entry;
  std::memcpy(entry->revision_.data(), &parts.revision.value, entry->revision_.size());
  std::memcpy(entry->older_.data(), &older, entry->older_.size());
  entry->value_bytes_ = static_cast<uint16_t>(stored);
  entry->key_bytes_ = static_cast<uint16_t>(parts.key.size());
  entry->tag_ = tag;
  entry->pins_ = 0;
  auto* at = reinterpret_cast<char*>(entry + 1);
  at = copy_bytes(at, parts.key);
  if (parts.tree != nullptr) {
    entry->set_tree(*parts.tree);
  } else if (is_large) {
    LargeValue* large = older == nullptr ? nullptr : older->large();
    if (large != nullptr && large->bytes.view().data() == parts.value.data()) {
      ++large->holders;
    } else {
      large = LargeValue::make(blocks, parts.value);
    }
    entry->set_large(*large);
  } else {
    copy_bytes(at, parts.value);
  }
  if (parts.end) std::memcpy(at + place, &*parts.end, sizeof *parts.end);
  return entry;
}

Entry* Entry::copy(Blocks& blocks, const tree::Version* tree, bool copies_large) const {
  auto* const entry = static_cast<Entry*>(
      std::memcpy(blocks.allocate(block_bytes()), static_cast<const void*>(this), block_bytes()));
  if (is_tree()) entry->set_tree(*tree);
  if (LargeValue* const shared = large()) {
    if (!copies_large) ++shared->holders;
    entry->set_large(copies_large ? *shared->copy(blocks) : *shared);
  }
  return entry;
}

void Entry::set_large(LargeValue& large) {
  const Apart apart{large.bytes.view(), &large};
  std::memcpy(const_cast<char*>(body()) + key_bytes_, &apart, sizeof apart);
}

void Entry::set_tree(const tree::Version& version) {
  new (&tree_value()) TreeValue{.root = version.root,
                                .stale_first = version.stale_first,
                                .stale_last = version.stale_last,
                                .owner = version.owner,
                                .order = version.order};
  set_index(version);
  ++Tree::of(version).holders;
}

void Entry::set_index(const tree::Version& swept) {
  const size_t cost = sizeof(Tree) + swept.memory_bytes() - swept.stale_bytes();
  tree_value().cost.store(cost, std::memory_order_relaxed);          // a statistic
  tree_value().index.store(swept.index, std::memory_order_release);  // publishes its blocks
}

tree::Version Entry::tree() const {
  RAM_CHECK(is_tree());
  const TreeValue& value = tree_value();
  return {.order = value.order,
          .root = value.root,
          .index = value.index.load(std::memory_order_acquire),  // pairs with set_index()
          .stale_first = value.stale_first,
          .stale_last = value.stale_last,
          .owner = value.owner};
}

void Entry::free(Blocks& blocks, Entry* entry) {
  const size_t block_bytes = entry->block_bytes();
  if (LargeValue* const large = entry->large()) large->let_go(blocks);
  if (entry->is_tree()) {
    Tree& tree = Tree::of(entry->tree());
    if (tree.newest == entry) tree.newest = nullptr;  // its table was cleared
    Trees::let_go(tree);
  }
  free_block(blocks, entry, block_bytes);
}

void Entry::free_block(Blocks& blocks, Entry* entry, size_t bytes) {
  // volatile: the compiler drops stores before a free.
  *static_cast<volatile uint8_t*>(&entry->tag_) = kFreed;
  blocks.release(entry, bytes);
}

}  // namespace ram::store
