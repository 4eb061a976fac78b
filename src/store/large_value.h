// A value of kLargeValueBytes or more, stored outside its entry. Versions of a key that differ only
// in something else, such as the TTL, share it. A receiver of a change can keep it without a copy.
//
// It lies at the start of the block that `bytes` share, and so needs no allocation of its own.
//
// Loop thread only, except for `bytes`, which is immutable, and `cardinality`.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "store/blocks.h"

namespace ram::store {

struct LargeValue {
  // A value of up to this size lies in a slab. The rest is for this struct and shared_ptr's counts.
  static constexpr size_t kInSlabBytesMax = Slabs::kCoarseBytesMax - 256;

  explicit LargeValue(SharedBytes shared) : bytes(std::move(shared)) {}
  LargeValue(const LargeValue&) = delete;

  // `blocks` counts it, until its last holder calls let_go().
  static LargeValue* make(Blocks& blocks, std::string_view value);
  LargeValue* copy(Blocks& blocks) const;
  void let_go(Blocks& blocks);
  static size_t cost(size_t bytes);

  const SharedBytes bytes;
  std::atomic<uint64_t> cardinality = 0;  // cached by readers of a HyperLogLog; 0: unknown
  uint32_t holders = 1;                   // entries

  // Cached for the store's digest, so that the bytes need not be hashed again.
  std::optional<uint64_t> hash;  // of the bytes, once it was needed
  uint64_t share = 0;            // of the newest entry that has this value
};

}  // namespace ram::store
