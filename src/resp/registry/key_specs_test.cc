#include "resp/registry/key_specs.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {

// The keys that a command with these specs touches, joined by blanks.
std::string touched(const KeySpecs& specs, const std::vector<std::string_view>& words) {
  const Command command{.keys = specs};
  std::vector<std::string_view> storage;
  std::string joined;
  for (const std::string_view key : keys_of(command, words, storage)) {
    joined.append(joined.empty() ? "" : " ").append(key);
  }
  return joined;
}

TEST(KeySpecs, AdjacentSpecsFormOneRange) {
  constexpr KeySpecs kBitop{key_at(2, use::kOverwrite), key_range(3, -1, use::kRead)};
  static_assert(kBitop.first == 2 && kBitop.last == -1 && !kBitop.are_scattered);
  EXPECT_EQ(touched(kBitop, {"bitop", "and", "d", "a", "b"}), "d a b");
  EXPECT_EQ(touched({key_range(1, -2, use::kTake)}, {"blpop", "a", "b", "0"}), "a b");
  EXPECT_EQ(touched({key_range(1, -1, use::kCreate, 2)}, {"mset", "a", "1", "b", "2"}), "a b");
  EXPECT_EQ(touched({key_at(1, use::kRead), key_range(3, -2, use::kRead)},
                    {"x", "a", "no", "b", "c", "no"}),
            "a b c");
}

TEST(KeySpecs, NumkeysCountsTheKeys) {
  const KeySpecs store{key_at(1, use::kOverwrite), counted_keys(2, use::kRead)};
  EXPECT_EQ(touched(store, {"zunionstore", "d", "2", "a", "b", "WEIGHTS", "1", "2"}), "d a b");
  EXPECT_EQ(touched(store, {"zunionstore", "d", "2", "a", "b"}), "d a b");
  for (const std::string_view invalid : {"3", "0", "-1", "x", "", "18446744073709551615"}) {
    EXPECT_EQ(touched(store, {"zunionstore", "d", invalid, "a", "b"}), "d") << invalid;
  }
}

TEST(KeySpecs, AKeywordPrecedesTheKeys) {
  const KeySpecs xread{keys_after("STREAMS", 1, use::kRead, 2)};
  EXPECT_TRUE(xread.any());
  EXPECT_EQ(touched(xread, {"xread", "COUNT", "1", "streams", "a", "b", "0", "0"}), "a b");
  EXPECT_EQ(touched(xread, {"xread", "COUNT", "1", "STREAMS"}), "");
  EXPECT_EQ(touched(xread, {"xread", "COUNT", "1", "a"}), "");
  const KeySpecs sort{key_at(1, use::kRead), key_after("STORE", 2, use::kOverwrite)};
  EXPECT_EQ(touched(sort, {"sort", "store", "STORE", "d", "ALPHA"}), "store d");
}

TEST(KeySpecs, DeclaredKeysAndChannelsAreNotTouched) {
  const KeySpecs eval{counted_keys(2, use::kModify | use::kDeclared)};
  EXPECT_FALSE(eval.any());
  EXPECT_EQ(touched(eval, {"eval", "", "1", "a"}), "");
  EXPECT_EQ(touched(one_key(use::kNotKey), {"spublish", "c", "m"}), "");
}

}  // namespace
}  // namespace ram::resp
