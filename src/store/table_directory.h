// Tables by name: open addressing, probed in line. The first of all, which on a node is the default
// one, is found without hashing, and never removed.
//
// Readers walk from the table's slot to the first empty one. The slot of a table that was removed
// is not empty, but may be taken by another: who misses that one, or finds the one before, began
// when neither had any keys. A full directory is replaced by one with room for twice as many; the
// old one waits in limbo for its readers.
//
// Loop thread only, but for find and for_each, which are for any thread within an epoch.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "base/function_ref.h"
#include "store/blocks.h"
#include "store/limbo.h"
#include "store/same_bytes.h"
#include "store/table.h"

namespace ram::store {

class TableDirectory {
 public:
  TableDirectory(uint64_t seed, Blocks& blocks, Limbo& limbo);
  TableDirectory(const TableDirectory&) = delete;
  ~TableDirectory();

  // Null: there is none.
  Table* find(std::string_view name) const {
    // acquire: pairs with the release that published the table.
    Table* first = first_.load(std::memory_order_acquire);
    if (first != nullptr && same_bytes(name, first->name_)) return first;
    return find_hashed(name);
  }
  // Hands out each table that is there from now until the end of the call, and perhaps others.
  void for_each(FunctionRef<void(const Table&)> each) const;
  // Requires: there is none of its name.
  void add(Table& table);
  // Requires: it is there, and not the first that was added. No reader can find keys in it; some
  // may still look.
  void remove(const Table& table);

 private:
  struct Slot {
    std::atomic<uint64_t> hash;
    std::atomic<Table*> table;
  };
  struct Slots {
    uint64_t mask;
    uint64_t unused;  // keeps the slots within cache lines
    const Slot& slot(uint64_t i) const { return reinterpret_cast<const Slot*>(this + 1)[i & mask]; }
    Slot& slot(uint64_t i) { return reinterpret_cast<Slot*>(this + 1)[i & mask]; }
  };
  static_assert(sizeof(Slots) == sizeof(Slot));
  static constexpr uint64_t kFirstSlots = 16;

  static size_t bytes_for(uint64_t slots) {
    return Blocks::array_bytes(sizeof(Slots) + slots * sizeof(Slot));
  }
  Table* find_hashed(std::string_view name) const;
  Slots* make(uint64_t slots);
  // True: in a slot that was empty.
  static bool place(Slots& slots, uint64_t hash, Table* table);
  // In the slot of a table that was removed.
  static Table* removed() { return reinterpret_cast<Table*>(uintptr_t{1}); }

  const uint64_t seed_;
  Blocks& blocks_;
  Limbo& limbo_;
  uint64_t size_ = 0;
  uint64_t used_ = 0;  // slots that are not empty
  std::atomic<Slots*> slots_;
  std::atomic<Table*> first_{nullptr};
};

}  // namespace ram::store
