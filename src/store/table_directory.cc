#include "store/table_directory.h"

#include "base/table_name.h"
#include "store/hash.h"

namespace ram::store {
namespace {

// The name of a system table is a short word and hundreds of zeros. Each turn of the Redis server
// looks one up.
uint64_t hash_of_name(std::string_view name, uint64_t seed) {
  return hash_of(is_system_table(name) ? name.substr(0, 16) : name, seed);
}

}  // namespace

TableDirectory::TableDirectory(uint64_t seed, Blocks& blocks, Limbo& limbo)
    : seed_(seed), blocks_(blocks), limbo_(limbo), slots_(make(kFirstSlots)) {}

TableDirectory::~TableDirectory() {
  Slots* slots = slots_.load(std::memory_order_relaxed);  // relaxed: there are no readers
  const size_t bytes = bytes_for(slots->mask + 1);
  blocks_.uncount_live(bytes);
  blocks_.release_array(slots, bytes);
}

Table* TableDirectory::find_hashed(std::string_view name) const {
  const uint64_t hash = hash_of_name(name, seed_);
  // acquire: pairs with the release of a new array.
  const Slots* slots = slots_.load(std::memory_order_acquire);
  for (uint64_t i = hash;; ++i) {
    const Slot& slot = slots->slot(i);
    // acquire: pairs with the release that published the table.
    Table* table = slot.table.load(std::memory_order_acquire);
    if (table == nullptr) return nullptr;
    // relaxed: stored before the table was.
    if (slot.hash.load(std::memory_order_relaxed) != hash || table == removed()) continue;
    if (same_bytes(name, table->name_)) return table;
  }
}

void TableDirectory::for_each(FunctionRef<void(const Table&)> each) const {
  // acquire, here and below: as in find_hashed().
  const Slots* slots = slots_.load(std::memory_order_acquire);
  for (uint64_t i = 0; i <= slots->mask; ++i) {
    const Table* table = slots->slot(i).table.load(std::memory_order_acquire);
    if (table != nullptr && table != removed()) each(*table);
  }
}

TableDirectory::Slots* TableDirectory::make(uint64_t slots) {
  const size_t bytes = bytes_for(slots);
  auto* made = static_cast<Slots*>(blocks_.allocate_array(bytes));
  blocks_.count_live(bytes);
  made->mask = slots - 1;
  return made;
}

bool TableDirectory::place(Slots& slots, uint64_t hash, Table* table) {
  uint64_t i = hash;
  // relaxed: the loop wrote it.
  const auto at = [&] { return slots.slot(i).table.load(std::memory_order_relaxed); };
  while (at() != nullptr && at() != removed()) ++i;
  const bool was_empty = at() == nullptr;
  slots.slot(i).hash.store(hash, std::memory_order_relaxed);    // before the table, as find() wants
  slots.slot(i).table.store(table, std::memory_order_release);  // publishes table and hash
  return was_empty;
}

void TableDirectory::add(Table& table) {
  Slots* slots = slots_.load(std::memory_order_relaxed);
  if (2 * (used_ + 1) > slots->mask + 1) {
    uint64_t room = kFirstSlots;
    while (room < 4 * size_) room *= 2;
    Slots* wider = make(room);
    used_ = size_;
    for (uint64_t i = 0; i <= slots->mask; ++i) {
      const Slot& slot = slots->slot(i);
      Table* moved = slot.table.load(std::memory_order_relaxed);
      if (moved == nullptr || moved == removed()) continue;
      place(*wider, slot.hash.load(std::memory_order_relaxed), moved);
    }
    slots_.store(wider, std::memory_order_release);  // publishes the copy
    const size_t bytes = bytes_for(slots->mask + 1);
    blocks_.uncount_live(bytes);
    limbo_.retire(Retired(Retired::Kind::kArray, slots, bytes), bytes);
    slots = wider;
  }
  if (place(*slots, hash_of_name(table.name_, seed_), &table)) ++used_;
  ++size_;
  // release: publishes the table.
  if (first_.load(std::memory_order_relaxed) == nullptr) {
    first_.store(&table, std::memory_order_release);
  }
}

void TableDirectory::remove(const Table& table) {
  Slots* slots = slots_.load(std::memory_order_relaxed);
  uint64_t i = hash_of_name(table.name_, seed_);
  // relaxed: the loop wrote it.
  while (slots->slot(i).table.load(std::memory_order_relaxed) != &table) ++i;
  // release: as any change of a slot. Whoever still sees the table finds it as it was.
  slots->slot(i).table.store(removed(), std::memory_order_release);
  --size_;
}

}  // namespace ram::store
