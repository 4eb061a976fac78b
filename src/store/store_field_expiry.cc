// The expiry order of hash fields. As for keys, there is one heap for each table, and one heap of
// the tables.
#include <cstdint>

#include "base/check.h"
#include "store/store.h"

namespace ram::store {
namespace {

// Visits the members from `place` down that are due before `time`. Returns false if `each` has
// stopped the walk.
template <class T, class Each>
bool visit_due(const FieldExpiryHeap<T>& heap, uint64_t place, ElapsedMs time, const Each& each) {
  if (place >= heap.size()) return true;
  const auto& [at, member] = heap.at(static_cast<uint32_t>(place));
  if (at >= time) return true;
  if (!each(*member)) return false;
  constexpr uint64_t kChildren = FieldExpiryHeap<T>::kChildren;
  for (uint64_t child = 1; child <= kChildren; ++child) {
    if (!visit_due(heap, place * kChildren + child, time, each)) return false;
  }
  return true;
}

}  // namespace

// Requires: those of `entry` and `old` that are not null have field TTLs.
[[gnu::noinline]] void Store::order_fields(Table& table, Entry* entry, const Entry* old) {
  FieldExpiryHeap<Entry>& hashes = table.root().field_ends;
  const bool is_placed = hashes.size() > 0;
  if (entry == nullptr) {
    hashes.remove(old->field_place());
  } else if (old == nullptr) {
    hashes.add(*entry, entry->field_deadline());
  } else {
    hashes.replace(old->field_place(), *entry, entry->field_deadline());
  }
  order_fields(table, is_placed);
}

void Store::order_fields(Table& table, bool is_placed) {
  const FieldExpiryHeap<Entry>& hashes = table.root().field_ends;
  if (hashes.size() == 0) {
    if (is_placed) field_ends_.remove(table.field_place());
    return;
  }
  const ElapsedMs next = table.is_expiry_paused() ? ElapsedMs{INT64_MAX} : hashes.at(0).at;
  is_placed ? field_ends_.replace(table.field_place(), table, next) : field_ends_.add(table, next);
}

void Store::for_each_due_hash(ElapsedMs time,
                              FunctionRef<bool(const Table&, const Entry&)> each) const {
  visit_due(field_ends_, 0, time, [&](const Table& table) {
    return visit_due(table.root().field_ends, 0, time,
                     [&](const Entry& hash) { return each(table, hash); });
  });
}

void Store::check_field_order(const Table& table) const {
  const FieldExpiryHeap<Entry>& hashes = table.root().field_ends;
  hashes.check_invariants();
  RAM_CHECK(hashes.size() == 0 || table.is_expiry_paused() ||
            field_ends_.at(table.field_place()).at == hashes.at(0).at);
  for (uint32_t place = 0; place < hashes.size(); ++place) {
    const auto& [at, entry] = hashes.at(place);
    RAM_CHECK(entry->field_deadline() == at);
    RAM_CHECK(find(table, key(entry->key())) == entry);
  }
}

}  // namespace ram::store
