#include "value/strings/hyperloglog_cache.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>

namespace ram::value::hll {

CountCache::Count CountCache::count_of(std::string_view value) {
  if (const auto stored = cached_count(value)) return {.elements = *stored, .was_cached = true};
  const XXH128_hash_t halves = XXH3_128bits(value.data(), value.size());
  const std::array<uint64_t, 2> hash{halves.low64, halves.high64};
  auto& bucket = buckets_[hash[0] % buckets_.size()];
  for (const Slot& slot : bucket) {
    if (slot.hash == hash) return {.elements = slot.elements, .was_cached = true};
  }
  Registers registers{};
  const Damage damage = merge_into(registers, value);
  if (damage != Damage::kNone) return {.damage = damage};
  std::move_backward(bucket.begin(), bucket.end() - 1, bucket.end());
  bucket.front() = {.hash = hash, .elements = count(registers)};
  return {.elements = bucket.front().elements};
}

}  // namespace ram::value::hll
