// Finds the keys to evict by sampling: those that rank lowest in store/key_usage.h. While usage
// tracking is off, those are the least recently written keys.
//
// Every key of the clients' tables has the same chance to be in a sample. Ephemeral keys are left
// out: their owners rely on them.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <vector>

#include "base/random.h"
#include "store/store.h"

namespace ram::node {

// The number of keys that are sampled for each evicted key.
inline constexpr size_t kSamplesPerEviction = 16;

struct OldestKeys {
  struct Key {
    const store::Table* table;
    const store::Entry* entry;
    store::KeyUsage::Rank rank = {};
  };
  // Lowest rank first. Valid until the store changes.
  std::vector<Key> keys;
  // An estimate of what evicting every key that can be evicted would free.
  size_t evictable_bytes = 0;
};

// Chooses keys that take about `bytes`, at most kExpiredPerRecordMax. They may take less, but there
// is at least one unless the sample has only ephemeral keys. Cost: O(tables + sample).
OldestKeys oldest_keys(const store::Store& store, size_t bytes, Random& random, bool only_expiring);

}  // namespace ram::node
