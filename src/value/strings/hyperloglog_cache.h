// Remembers the counts of HyperLogLogs. Redis keeps a count in the value, but here that would turn
// a read into a write.
//
// A value or a union is known by a 128-bit hash of its bytes, so nothing has to be invalidated, and
// uncommitted values of a transaction need no special case. Not thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "value/strings/hyperloglog.h"

namespace ram::value::hll {

class CountCache {
 public:
  struct Count {
    Damage damage = Damage::kNone;
    uint64_t elements = 0;  // if there is no damage
    bool was_cached = false;
  };

  explicit CountCache(size_t buckets = 2'048) : buckets_(buckets) {}

  Count count_of(std::string_view value);
  Count count_of_union(const Registers& merged);

 private:
  using Hash = std::array<uint64_t, 2>;
  struct Slot {
    Hash hash{};
    uint64_t elements = 0;
  };

  std::optional<Count> find(const Hash& hash) const;
  Count count_and_keep(const Hash& hash, const Registers& registers);

  std::vector<std::array<Slot, 4>> buckets_;  // each with its newest slot first
};

}  // namespace ram::value::hll
