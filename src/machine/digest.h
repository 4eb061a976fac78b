// The running hash that members compare: equal states have equal digests.
//
// A sum modulo 2^64 of one hash per entry, so that it does not depend on order and is kept up to
// date by each write; per table, so that clear() takes a table's share out at once. With XXH3 as
// the hash and seeds that are the same on every node. It tells states apart that differ by
// accident, not by malice.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/cluster_time.h"
#include "base/ids.h"

namespace ram::machine {

// Seeds keep the kinds of things that are summed apart. Part of the format: never changed.
inline constexpr uint64_t kTableSeed = 0x7261'6d74'6162'6c65;
inline constexpr uint64_t kSessionSeed = 0x7261'6d73'6573'7369;
inline constexpr uint64_t kParametersSeed = 0x7261'6d70'6172'616d;
inline constexpr uint64_t kCountersSeed = 0x7261'6d63'6f75'6e74;
inline constexpr uint64_t kElapsedSeed = 0x7261'6d65'6c61'7073;
inline constexpr uint64_t kMarksSeed = 0x7261'6d6d'6172'6b73;
inline constexpr uint64_t kValueSeed = 0x7261'6d76'616c'7565;

uint64_t digest_of(std::string_view bytes, uint64_t seed);

// Which mark a table has, and a key of it that is not there (store/change_stamps.h): `table_hash`
// itself, and this. It must equal the `key_digest` below: an erase computes it once for both.
inline uint64_t mark_hash(uint64_t table_hash, std::string_view key) {
  return digest_of(key, table_hash);
}

// The share of one entry. `key_digest` is digest_of(key, digest_of(table, kTableSeed)), the same
// for all versions of a key.
//
// A large value that ends has a hash of its own in there, so that a new end costs no look at the
// value: `value_hash`, if not null, has it from the first time on.
uint64_t entry_digest(uint64_t key_digest, Revision revision, uint8_t type, std::string_view value,
                      const std::optional<End>& end = std::nullopt,
                      std::optional<uint64_t>* value_hash = nullptr);
// The same for a tree: its count and the sum over its elements stand for the value.
uint64_t tree_digest(uint64_t key_digest, Revision revision, uint8_t type, uint64_t count,
                     uint64_t sum, const std::optional<End>& end);

}  // namespace ram::machine
