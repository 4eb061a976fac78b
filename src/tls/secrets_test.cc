#include "tls/secrets.h"

#include <gtest/gtest.h>

namespace ram::tls {
namespace {

const std::string kOne = "3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b";
const std::string kTwo = "0123456789abcdef01234567";

std::string trouble_of(std::string_view text) {
  return parse_secrets(text).status().message();
}

TEST(Secrets, AreLines) {
  const std::vector<std::string> both = {kOne, kTwo};
  EXPECT_EQ(*parse_secrets(kOne + "\n" + kTwo + "\n"), both);
  EXPECT_EQ(*parse_secrets("\n# new, from May on\n  " + kOne + "\t\n\n" + kTwo), both);
  EXPECT_EQ(*parse_secrets(kOne + "\n" + kTwo + "\n" + kOne), both);
}

TEST(Secrets, ThatCanBeGuessedAreRefusedAndNotRepeated) {
  EXPECT_EQ(trouble_of("\nhunter2\n"),
            "line 2 has 7 characters, and a secret needs 24 random ones; make one with openssl "
            "rand -hex 32");
  EXPECT_EQ(trouble_of("# " + kOne + "\n\n"),
            "contains no secret; make one with openssl rand -hex 32");
  EXPECT_EQ(trouble_of(std::string(1025, 'x')),
            "line 1 has more than 1024 characters; is it the right file?");
  std::string many;
  for (char letter = 'a'; letter <= 'q'; ++letter) many += std::string(24, letter) + "\n";
  EXPECT_EQ(trouble_of(many), "line 17 exceeds the limit of 16 secrets; remove one");
}

TEST(Secrets, AreKnownByWhatWasShown) {
  const std::string identity = identity_of(kTwo, "n1");
  EXPECT_EQ(identity.find(kTwo), std::string::npos);
  const std::optional<Shown> shown = find_shown({kOne, kTwo}, identity);
  ASSERT_TRUE(shown);
  EXPECT_EQ(shown->name, "n1");
  EXPECT_EQ(shown->key, key_of(kTwo, identity));
  EXPECT_NE(shown->key, key_of(kTwo, identity_of(kTwo, "n2")));
  EXPECT_FALSE(find_shown({kOne}, identity));
  EXPECT_FALSE(find_shown({kTwo}, identity + " n3"));
  for (size_t size = 0; size + 2 < identity.size(); ++size) {
    EXPECT_FALSE(find_shown({kTwo}, identity.substr(0, size)));
  }
}

// Nodes of every version have to agree.
TEST(Secrets, HaveTheBytesOfTheirFirstVersion) {
  const std::string identity = identity_of(kOne, "n1");
  EXPECT_EQ(identity, "ram1 e9a70b2af120194d n1");
  EXPECT_TRUE(key_of(kOne, identity).starts_with("\x27\x7d\x92\xe6"));
}

}  // namespace
}  // namespace ram::tls
