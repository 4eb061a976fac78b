#include "node/memory/oldest_keys.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/limits.h"
#include "base/table_name.h"
#include "value/tables/beam_catalog.h"
#include "value/tables/owned_rows.h"

namespace ram::node {
namespace {
namespace key_sampling {

constexpr size_t kSampleMax = kSamplesPerEviction * kExpiredPerRecordMax;

// The definitions of Erlang's tables are older than all objects, which cannot be read without them,
// so they are never evicted.
using value::kBeamCatalog;

struct Population {
  std::vector<const store::Table*> tables;  // of clients, with keys
  std::vector<const store::Table*> owned;   // value/tables/owned_rows.h
  size_t keys = 0;
  size_t bytes = 0;
  bool only_expiring = false;

  size_t size_of(const store::Store& store, const store::Table& table) const {
    return only_expiring ? store.expiry_heap(table).size() : store.size(table);
  }
};

Population population_of(const store::Store& store, bool only_expiring) {
  Population all;
  all.only_expiring = only_expiring;
  store.for_each_table([&](const store::Table& table) {
    if (store.size(table) == 0) return;
    if (value::is_owned_table(table.name())) all.owned.push_back(&table);
    if (is_system_table(table.name())) return;
    all.tables.push_back(&table);
    all.keys += all.size_of(store, table);
    all.bytes += store.bytes(table);
  });
  if (only_expiring) all.bytes = store.ending_bytes();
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

// The same from the keys with a TTL: one from each of `count` equal parts of their heap.
void sample_expiring(const store::Store& store, const store::Table& table, size_t count,
                     Random& random, std::vector<OldestKeys::Key>& sample) {
  const auto& heap = store.expiry_heap(table);
  for (size_t i = 0; i < count; ++i) {
    const size_t begin = i * heap.size() / count;
    const size_t end = (i + 1) * heap.size() / count;
    const store::Entry* const entry =
        heap.at(static_cast<uint32_t>(begin + random.below(end - begin))).what;
    if (entry->ends()) sample.push_back({&table, entry});
  }
}

// Systematic sampling: each table gets its share of `count`, randomly rounded.
// Requires: 0 < count <= all.keys.
std::vector<OldestKeys::Key> sample_of(const store::Store& store, const Population& all,
                                       size_t count, Random& random) {
  std::vector<OldestKeys::Key> sample;
  sample.reserve(count);
  const auto add = all.only_expiring ? sample_expiring : sample_table;
  uint64_t carried = random.below(all.keys);
  for (const store::Table* const table : all.tables) {
    carried += count * all.size_of(store, *table);
    if (carried >= all.keys) add(store, *table, carried / all.keys, random, sample);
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
                       bool only_expiring) {
  const key_sampling::Population all = key_sampling::population_of(store, only_expiring);
  if (all.keys == 0 || all.bytes == 0) return {};
  const size_t mean_bytes = std::max<size_t>(all.bytes / all.keys, 1);
  const size_t most = std::min(all.keys, key_sampling::kSampleMax);
  const size_t wanted = std::min(most, kSamplesPerEviction * (1 + bytes / mean_bytes));
  OldestKeys oldest;
  size_t count = wanted;
  for (;; count = std::min(4 * count, most)) {
    oldest.keys = key_sampling::sample_of(store, all, count, random);
    const double sampled = key_sampling::cost_of(oldest.keys);
    std::erase_if(oldest.keys, [&](const OldestKeys::Key& key) {
      return key.table->name() == key_sampling::kBeamCatalog ||
             key_sampling::is_ephemeral(store, all, key);
    });
    const double share = key_sampling::cost_of(oldest.keys) / std::max(sampled, 1.0);
    oldest.evictable_bytes = static_cast<size_t>(share * static_cast<double>(all.bytes));
    if (2 * oldest.keys.size() >= wanted || count == most) break;
  }
  // A sample of all keys gives their exact order.
  const size_t usable = count == all.keys
                            ? oldest.keys.size()
                            : (oldest.keys.size() + kSamplesPerEviction - 1) / kSamplesPerEviction;
  const size_t kept = std::min(usable, kExpiredPerRecordMax);
  const store::KeyUsage& usage = store.usage();
  for (OldestKeys::Key& key : oldest.keys) {
    const uint64_t hash = usage.is_on() ? store.key(key.entry->key()).hash : 0;
    key.rank = usage.rank(store::KeyUsage::id_of(key.table->name(), hash), key.entry->revision());
  }
  std::ranges::partial_sort(oldest.keys, oldest.keys.begin() + static_cast<ptrdiff_t>(kept),
                            std::less(), &OldestKeys::Key::rank);
  oldest.keys.resize(kept);
  return oldest;
}

}  // namespace ram::node
