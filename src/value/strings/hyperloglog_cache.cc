#include "value/strings/hyperloglog_cache.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>

namespace ram::value::hll {

CountCache::Count CountCache::count_of(std::string_view value) {
  if (const auto stored = cached_count(value)) return {.elements = *stored, .was_cached = true};
  const XXH128_hash_t halves = XXH3_128bits(value.data(), value.size());
  const Hash hash{halves.low64, halves.high64};
  if (const std::optional<Count> known = find(hash)) return *known;
  Registers registers{};
  const Damage damage = merge_into(registers, value);
  if (damage != Damage::kNone) return {.damage = damage};
  return count_and_keep(hash, registers);
}

CountCache::Count CountCache::count_of_union(const Registers& merged) {
  const XXH128_hash_t halves = XXH3_128bits(merged.data(), merged.size());
  // Inverted, because a value with the same bytes is not a HyperLogLog, and must get its error.
  const Hash hash{halves.low64, ~halves.high64};
  if (const std::optional<Count> known = find(hash)) return *known;
  return count_and_keep(hash, merged);
}

std::optional<CountCache::Count> CountCache::find(const Hash& hash) const {
  for (const Slot& slot : buckets_[hash[0] % buckets_.size()]) {
    if (slot.hash == hash) return Count{.elements = slot.elements, .was_cached = true};
  }
  return std::nullopt;
}

CountCache::Count CountCache::count_and_keep(const Hash& hash, const Registers& registers) {
  auto& bucket = buckets_[hash[0] % buckets_.size()];
  std::move_backward(bucket.begin(), bucket.end() - 1, bucket.end());
  bucket.front() = {.hash = hash, .elements = count(registers)};
  return {.elements = bucket.front().elements};
}

}  // namespace ram::value::hll
