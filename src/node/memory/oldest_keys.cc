#include "node/memory/oldest_keys.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/limits.h"
#include "base/table_name.h"
#include "value/tables/owned_rows.h"

namespace ram::node {
namespace {
namespace key_sampling {

constexpr size_t kSampleMax = kSamplesPerEviction * kExpiredPerRecordMax;

struct Population {
  std::vector<const store::Table*> tables;  // of clients, with keys
  std::vector<const store::Table*> owned;   // value/tables/owned_rows.h
  size_t keys = 0;
  size_t bytes = 0;
};

Population population_of(const store::Store& store) {
  Population all;
  store.for_each_table([&](const store::Table& table) {
    if (store.size(table) == 0) return;
    if (value::is_owned_table(table.name())) all.owned.push_back(&table);
    if (is_system_table(table.name())) return;
    all.tables.push_back(&table);
    all.keys += store.size(table);
    all.bytes += store.bytes(table);
  });
  return all;
}

bool is_ephemeral(const store::Store& store, const Population& all, const OldestKeys::Key& key) {
  if (all.owned.empty()) return false;
  const std::string name = value::owned_row(key.table->name(), key.entry->key());
  return std::ranges::any_of(all.owned, [&](const store::Table* rows) {
    const store::Entry* const row = store.find(*rows, store.key(name));
    return row != nullptr && row->revision() == key.entry->revision();
  });
}

// Adds `count` different keys. Neighbours in hash order are as good as independent draws.
// Requires: the table has that many.
void sample_table(const store::Store& store, const store::Table& table, size_t count,
                  Random& random, std::vector<OldestKeys::Key>& sample) {
  // Starts at a whole bucket, so that a full circle meets no key twice.
  uint64_t position = store.walk(table, random.next(), [](const store::Entry&) {});
  while (count > 0) {
    position = store.walk(table, position, [&](const store::Entry& entry) {
      if (count == 0 || entry.is_tombstone()) return;
      sample.push_back({&table, &entry});
      --count;
    });
  }
}

// Systematic sampling: each table gets its share of `count`, randomly rounded.
// Requires: 0 < count <= all.keys.
std::vector<OldestKeys::Key> sample_of(const store::Store& store, const Population& all,
                                       size_t count, Random& random) {
  std::vector<OldestKeys::Key> sample;
  sample.reserve(count);
  uint64_t carried = random.below(all.keys);
  for (const store::Table* const table : all.tables) {
    carried += count * store.size(*table);
    if (carried >= all.keys) sample_table(store, *table, carried / all.keys, random, sample);
    carried %= all.keys;
  }
  return sample;
}

double cost_of(const std::vector<OldestKeys::Key>& keys) {
  size_t bytes = 0;
  for (const OldestKeys::Key& key : keys) bytes += key.entry->cost();
  return static_cast<double>(bytes);
}

}  // namespace key_sampling
}  // namespace

OldestKeys oldest_keys(const store::Store& store, size_t bytes, Random& random,
                       bool spares_ephemeral) {
  key_sampling::Population all = key_sampling::population_of(store);
  if (!spares_ephemeral) all.owned.clear();
  if (all.keys == 0) return {};
  const size_t most = std::min(all.keys, key_sampling::kSampleMax);
  const size_t wanted = std::min(most, kSamplesPerEviction * (1 + bytes / (all.bytes / all.keys)));
  OldestKeys oldest;
  size_t count = wanted;
  for (;; count = std::min(4 * count, most)) {
    oldest.keys = key_sampling::sample_of(store, all, count, random);
    const double sampled = key_sampling::cost_of(oldest.keys);
    std::erase_if(oldest.keys, [&](const OldestKeys::Key& key) {
      return key_sampling::is_ephemeral(store, all, key);
    });
    const double share = key_sampling::cost_of(oldest.keys) / sampled;
    oldest.evictable_bytes = static_cast<size_t>(share * static_cast<double>(all.bytes));
    if (2 * oldest.keys.size() >= wanted || count == most) break;
  }
  // A sample of all keys gives their exact order.
  const size_t usable = count == all.keys
                            ? oldest.keys.size()
                            : (oldest.keys.size() + kSamplesPerEviction - 1) / kSamplesPerEviction;
  const size_t kept = std::min(usable, kExpiredPerRecordMax);
  std::ranges::partial_sort(oldest.keys, oldest.keys.begin() + static_cast<ptrdiff_t>(kept), {},
                            [](const OldestKeys::Key& key) { return key.entry->revision(); });
  oldest.keys.resize(kept);
  return oldest;
}

}  // namespace ram::node
