// Checks that compaction changes no data: stores with the same digest hold the same keys and
// values.
//
// The digest is a running sum, and so would not notice a block that was damaged when it was moved.
// This reads every entry and element, and checks the store's own invariants.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/table_name.h"
#include "sim/place.h"
#include "store/store.h"

namespace ram::sim {

class StoredData {
 public:
  // Call between two passes of the node. Returns what is wrong, or an empty string. Cost: O(data).
  std::string look(const Place& place) {
    if (place.core().replica() == nullptr || !place.slot().has_data()) return {};
    const store::Store& store = place.slot().current();
    store.check_invariants();
    const Digest digest = place.core().reporter().digest();
    const std::string state = digest.digest + "@" + std::to_string(digest.revision);
    const uint64_t hash = hash_of(store);
    if (hashes_.try_emplace(state, hash).first->second == hash) return {};
    return "the stored data of " + place.name() + " differs from that of the same state " + state;
  }

  static uint64_t hash_of(const store::Store& store) {
    uint64_t sum = 0;
    store.for_each_table([&](const store::Table& table) {
      if (is_system_table(table.name())) return;  // some of those are in no digest
      uint64_t position = 0;
      do {
        position = store.walk(table, position, [&](const store::Entry& entry) {
          if (!entry.is_tombstone()) sum += join(hash_of(entry), table.name());
        });
      } while (position != 0);
    });
    return sum;
  }

 private:
  static uint64_t join(uint64_t hash, std::string_view bytes) {
    return mix64(hash ^ std::hash<std::string_view>()(bytes));
  }
  static uint64_t hash_of(const store::Entry& entry) {
    uint64_t hash = join(mix64(entry.revision().value) + entry.type(), entry.key());
    if (entry.ends()) hash += static_cast<uint64_t>(entry.end()->at);
    if (!entry.is_tree()) return join(hash, entry.value());
    entry.tree().check_invariants();  // which compares the elements with their digest
    return mix64(hash ^ entry.tree().digest());
  }

  std::map<std::string, uint64_t> hashes_;  // by state
};

}  // namespace ram::sim
