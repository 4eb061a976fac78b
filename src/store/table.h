// A keyspace by name: a chain of roots, the newest first.
//
// A root is an index and the revision from which on it holds. Clearing a table puts an empty root
// before the old one; readers at older revisions follow the chain, for as long as epochs let them.
//
// Loop thread only, but for name(), number() and what Reading does.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "store/entry.h"
#include "store/expiry_heap.h"
#include "store/hash_index.h"

namespace ram::store {

// What a table holds from `since` on.
struct Root {
  Root(uint64_t seed, Blocks& blocks, Limbo& limbo, Revision from, const Root* before)
      : since(from), older(before), index(seed, blocks, limbo), ends(blocks), field_ends(blocks) {}

  size_t bytes() const { return index.bytes() + ends.bytes() + field_ends.bytes(); }
  // Frees its memory in steps. True: more to do.
  bool dismantle(size_t& budget) {
    return index.dismantle(budget) || ends.dismantle(budget) || field_ends.dismantle(budget);
  }

  const Revision since;
  const Root* const older;   // valid only for a reader whose revision is below `since`
  uint32_t pins = 0;         // views that need it; the loop's alone
  size_t cleared_bytes = 0;  // what it held when it was cleared; 0: it is the newest
  HashIndex index;
  ExpiryHeap<Entry> ends;   // of the newest versions; the loop's alone
  size_t ending_bytes = 0;  // that those in it take
  size_t collections = 0;   // among the newest versions
  // Apart from `ends`, because eviction and statistics count only the TTLs of keys.
  FieldExpiryHeap<Entry> field_ends;
};

class Table {
 public:
  std::string_view name() const { return name_; }
  // In order of creation, from 0; of no other table of its store, ever.
  size_t number() const { return number_; }

  // Where its nearest end stands among those of all tables (expiry_heap.h).
  uint32_t end_place() const { return end_place_; }
  void set_end_place(uint32_t place) { end_place_ = place; }
  uint32_t field_place() const { return field_place_; }
  void set_field_place(uint32_t place) { field_place_ = place; }
  // Whether no node should propose to remove its due keys. Any thread. relaxed: it is set before
  // the revision is published that changes it.
  bool is_expiry_paused() const { return is_expiry_paused_.load(std::memory_order_relaxed); }

 private:
  friend class Compaction;
  friend class FrozenView;
  friend class Reading;
  friend class Store;
  friend struct StorePeer;  // of tests
  friend class TableDirectory;

  static constexpr uint64_t kUnpublished = std::numeric_limits<uint64_t>::max();

  Table(std::string_view name, size_t number, Root* root)
      : name_(name), number_(number), root_(root) {}

  // relaxed: the loop wrote it.
  Root& root() const { return *root_.load(std::memory_order_relaxed); }
  // What it holds at revision `at`. Requires: a reader at `at`.
  const HashIndex& index_at(Revision at) const {
    // acquire: pairs with the release of a new root.
    const Root* root = root_.load(std::memory_order_acquire);
    while (root->since > at) root = root->older;
    return root->index;
  }
  // relaxed: set before the revision that it names is published, unchanged afterwards; who sees an
  // older value works at an older revision.
  bool exists_at(Revision at) const { return since_.load(std::memory_order_relaxed) <= at.value; }

  // How many keys it has at revision `at`. Nothing: it has been changed since. Requires: a reader
  // at `at`.
  std::optional<size_t> size_at(Revision at) const {
    // acquire: who sees what a later write left sees that it is later.
    const size_t size = size_.load(std::memory_order_acquire);
    if (changed_.load(std::memory_order_relaxed) > at.value) return std::nullopt;
    return size;
  }
  void count(Revision revision) {
    changed_.store(revision.value, std::memory_order_relaxed);
    size_.store(root().index.size(), std::memory_order_release);
  }

  const std::string name_;
  const size_t number_;
  std::atomic<Root*> root_;
  std::atomic<uint64_t> since_{kUnpublished};
  std::atomic<uint64_t> changed_{0};  // by the write that left it
  std::atomic<size_t> size_{0};       // with so many keys
  uint32_t end_place_ = 0;
  uint32_t field_place_ = 0;
  std::atomic<bool> is_expiry_paused_{false};

  // Dropped tables, the loop's alone (store_tables.cc).
  uint64_t drop_ = 0;   // the number of the drop, from 1; 0: it is there
  bool waits_ = false;  // in limbo, or with a view, until it can be forgotten
};

}  // namespace ram::store
