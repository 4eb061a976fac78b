#include "machine/digest.h"

#include <array>
#include <bit>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/limits.h"
#include "base/long_hash.h"
#include "base/random.h"

namespace ram::machine {

[[gnu::noinline]] uint64_t digest_of(std::string_view bytes, uint64_t seed) {
  return hash_bytes<XXH3_64bits_withSeed>(bytes, seed);
}

uint64_t entry_digest(uint64_t key_digest, Revision revision, uint8_t type, std::string_view value,
                      const std::optional<End>& end, std::optional<uint64_t>* value_hash) {
  // Each part seeds the next, so that the borders between them count.
  const uint64_t of_version = mix64(mix64(key_digest ^ revision.value) + type);
  if (!end) return digest_of(value, of_version);
  uint64_t of_value = 0;
  if (value.size() < kLargeValueBytes) {
    of_value = digest_of(value, of_version);
  } else {
    std::optional<uint64_t> computed;
    std::optional<uint64_t>& hash = value_hash == nullptr ? computed : *value_hash;
    if (!hash) hash = digest_of(value, kValueSeed);
    of_value = mix64(of_version ^ *hash);
  }
  return mix64(mix64(of_value ^ static_cast<uint64_t>(end->at)) ^ static_cast<uint64_t>(end->wall));
}

uint64_t tree_digest(uint64_t key_digest, Revision revision, uint8_t type, uint64_t count,
                     uint64_t sum, const std::optional<End>& end) {
  const auto value = std::bit_cast<std::array<char, 16>>(std::array{count, sum});
  return entry_digest(key_digest, revision, type, {value.data(), value.size()}, end);
}

}  // namespace ram::machine
