// Moment::peek() and Moment::touch() for keys whose hashes are known.
//
// Call it on the Moment's thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "ram/moment.h"
#include "ram/view.h"
#include "store/reading.h"
#include "store/store.h"

namespace ram {

struct HashedKeys {
  const store::Store& store;  // whose seed the hashes have
  std::span<const std::string_view> keys;
  std::span<const uint64_t> hashes;
};

// Sets a view for each key. Returns false, and sets none, if `moment` reads another store.
// Requires: `moment` is no Attempt.
bool peek_hashed(const Moment& moment, std::string_view table, const HashedKeys& hashed,
                 std::span<View> views);

// Records a read of an existing key, for LRU and LFU eviction. Requires: one of them is on.
void count_use(const store::Reading& reading, std::string_view table, uint64_t hash);

}  // namespace ram
