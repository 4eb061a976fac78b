#include "base/long_hash.h"

#include <string>

#include <gtest/gtest.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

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

}  // namespace
}  // namespace ram
