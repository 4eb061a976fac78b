// The expiry order of keys: one heap for each table, and one heap of the tables.
//
// A cleared table leaves its heap to its old root, so the cost here does not depend on how many
// keys it had.
#include <algorithm>

#include "base/check.h"
#include "base/table_name.h"
#include "store/store.h"

namespace ram::store {
[[gnu::noinline, gnu::flatten]] void Store::order(Table& table, Entry* entry, const Entry* old) {
  Root& root = table.root();
  ExpiryHeap<Entry>& ends = root.ends;
  const bool is_placed = old != nullptr && old->ends();
  const uint32_t before = ends.size();
  const size_t bytes_before = root.ending_bytes;
  if (is_placed) root.ending_bytes -= old->bytes();
  if (entry != nullptr && entry->ends()) root.ending_bytes += entry->bytes();
  if (!is_system_table(table.name())) {
    ending_bytes_ += root.ending_bytes;
    ending_bytes_ -= bytes_before;
  }
  if (entry == nullptr || !entry->ends()) {
    if (is_placed) ends.remove(old->end_place());
  } else if (is_placed) {
    ends.replace(old->end_place(), *entry, entry->end()->at);
  } else {
    ends.add(*entry, entry->end()->at);
  }
  ending_ += ends.size();
  ending_ -= before;
  order(table, before > 0);
  if (entry != nullptr && !entry->has_field_ttls()) entry = nullptr;
  if (old != nullptr && !old->has_field_ttls()) old = nullptr;
  if (entry != nullptr || old != nullptr) order_fields(table, entry, old);
}

void Store::order(Table& table, bool is_placed) {
  const ExpiryHeap<Entry>& ends = table.root().ends;
  if (ends.size() == 0) {
    if (is_placed) ends_.remove(table.end_place());
    return;
  }
  const ElapsedMs next = table.is_expiry_paused() ? ElapsedMs{INT64_MAX} : ends.at(0).at;
  if (!is_placed) {
    ends_.add(table, next);
  } else if (ends_.at(table.end_place()).at != next) {
    ends_.replace(table.end_place(), table, next);
  }
}

void Store::pause_expiry(Table& table, bool is_paused) {
  table.is_expiry_paused_.store(is_paused, std::memory_order_relaxed);
  order(table, /*is_placed=*/ending(table) > 0);
  order_fields(table, /*is_placed=*/table.root().field_ends.size() > 0);
}

ElapsedMs Store::next_deadline() const {
  const ElapsedMs of_keys = ends_.size() > 0 ? ends_.at(0).at : ElapsedMs{INT64_MAX};
  return field_ends_.size() > 0 ? std::min(of_keys, field_ends_.at(0).at) : of_keys;
}

size_t Store::due(ElapsedMs until, size_t count, FunctionRef<void(const Table&, const Entry&)> each,
                  Whose whose) const {
  // The frontier of the heap traversal, earliest expiry first: items whose parents were already
  // visited. Only these can come next, so the rest of each heap is not read.
  struct Next {
    ElapsedMs at;
    const Table* table;
    const Entry* entry;  // null: the table itself
    uint32_t place;
  };
  const auto later = [](const Next& a, const Next& b) { return a.at > b.at; };
  std::vector<Next> next;
  const auto offer = [&](const Next& one) {
    if (one.at > until) return;
    next.push_back(one);
    std::push_heap(next.begin(), next.end(), later);
  };
  const auto offer_table = [&](uint64_t place) {
    if (place >= ends_.size()) return;
    const auto& [at, table] = ends_.at(static_cast<uint32_t>(place));
    offer({at, table, nullptr, static_cast<uint32_t>(place)});
  };
  const auto offer_entry = [&](const Table& table, uint64_t place) {
    const ExpiryHeap<Entry>& ends = table.root().ends;
    if (place >= ends.size()) return;
    const auto& [at, entry] = ends.at(static_cast<uint32_t>(place));
    offer({at, &table, entry, static_cast<uint32_t>(place)});
  };

  size_t given = 0;
  offer_table(0);
  while (given < count && !next.empty()) {
    std::pop_heap(next.begin(), next.end(), later);
    const Next first = next.back();
    next.pop_back();
    const uint64_t child = uint64_t{first.place} * ExpiryHeap<Table>::kChildren + 1;
    for (uint64_t i = 0; i < ExpiryHeap<Table>::kChildren; ++i) {
      if (first.entry == nullptr) {
        offer_table(child + i);
      } else {
        offer_entry(*first.table, child + i);
      }
    }
    if (first.entry == nullptr) {
      const bool is_wanted = whose == Whose::kAll || !is_system_table(first.table->name());
      if (is_wanted && !first.table->is_expiry_paused()) offer_entry(*first.table, 0);
      continue;
    }
    each(*first.table, *first.entry);
    ++given;
  }
  return given;
}

}  // namespace ram::store
