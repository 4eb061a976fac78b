#include "base/long_hash.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/hash_pieces.h"
#include "base/random.h"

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

}  // namespace
}  // namespace ram
