#include "base/long_hash.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/hash_pieces.h"
#include "base/random.h"
#include "base/testing/avx_state.h"

namespace ram {
namespace {

TEST(LongHash, EqualsXxh3AtEveryLengthAndAlignment) {
  Random random(1);
  std::string bytes(4'300, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.below(256));
  for (std::string_view rest = bytes; !rest.empty(); rest.remove_prefix(1)) {
    const uint64_t seed = random.one_in(4) ? 0 : random.below(UINT64_MAX);
    ASSERT_EQ(hash_long_bytes(rest, seed), XXH3_64bits_withSeed(rest.data(), rest.size(), seed));
  }
}

TEST(LongHash, PiecesHashAsTheirJoinedBytes) {
  Random random(2);
  std::string bytes(20'000, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.below(256));
  for (int round = 0; round < 500; ++round) {
    const std::string_view joined(bytes.data(), random.below(round % 2 == 0 ? 400 : bytes.size()));
    std::vector<SharedBytes> pieces;
    for (std::string_view rest = joined; !rest.empty(); rest.remove_prefix(pieces.back().size())) {
      pieces.emplace_back(std::string(rest.substr(0, random.below(random.one_in(2) ? 70 : 5'000))));
    }
    const uint64_t seed = random.one_in(4) ? 0 : random.below(UINT64_MAX);
    ASSERT_EQ(hash_pieces(pieces, seed), XXH3_64bits_withSeed(joined.data(), joined.size(), seed));
  }
}

TEST(LongHash, ClearsTheUpperHalvesOfAvxRegisters) {
  for (const size_t size : {0U, 240U, 241U, 1'024U, 5'000U}) {
    const std::string bytes(size, 'x');
    std::vector<SharedBytes> pieces;
    pieces.emplace_back(std::string(bytes));
    for (const uint64_t seed : {0U, 1U}) {
      SCOPED_TRACE(std::to_string(size) + " " + std::to_string(seed));
      [[maybe_unused]] volatile uint64_t hash = 0;  // keeps the calls from being optimized away
      EXPECT_FALSE(leaves_avx_in_use([&] { hash = hash_long_bytes(bytes, seed); }));
      EXPECT_FALSE(leaves_avx_in_use([&] { hash = hash_pieces(pieces, seed); }));
    }
  }
}

}  // namespace
}  // namespace ram
