#include "access/rules.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "access/testing/test_catalogue.h"
#include "base/random.h"

namespace ram::access {
namespace {

using std::string_view;

Status change(Rules& rules, const std::vector<string_view>& words) {
  return rules.change(words, test_catalogue());
}

std::string text_after(const std::vector<string_view>& words) {
  Rules rules;
  const Status status = change(rules, words);
  return status.ok() ? rules.text() : status.message();
}

// SHA-256 of "x".
constexpr string_view kHashOfX = "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881";

TEST(Rules, PrintAsRedisPrintsThem) {
  EXPECT_EQ(Rules::allow_everything().text(), "on nopass ~* &* +@all");
  EXPECT_EQ(text_after({}), "off resetchannels -@all");
  EXPECT_EQ(
      text_after({"on", ">x", "~a*", "%R~b*", "&c*", "+@read", "-GET", "+client|id"}),
      "on #" + std::string(kHashOfX) + " ~a* %R~b* resetchannels &c* -@all +@read -get +client|id");
  EXPECT_EQ(text_after({"(+get ~x)", "(+set", "~y)"}),
            "off resetchannels -@all (~x resetchannels -@all +get) (~y resetchannels -@all +set)");
}

TEST(Rules, TheLastRuleWins) {
  EXPECT_EQ(text_after({"+get", "-get"}), "off resetchannels -@all");
  EXPECT_EQ(text_after({"+@all", "-get", "+get"}), "off resetchannels +@all");
  EXPECT_EQ(text_after({"+client|id", "+client|kill", "+client"}),
            "off resetchannels -@all +client");
  EXPECT_EQ(text_after({"%R~k", "%W~k"}), "off ~k resetchannels -@all");
  EXPECT_EQ(text_after({"nopass", ">x", "<x", "on"}), "on resetchannels -@all");
  EXPECT_EQ(text_after({"on", "nopass", "~*", "db=a", "+@all", "(+get)", "reset"}),
            "off resetchannels -@all");
}

TEST(Rules, TablesAreAllUntilSomeAreNamed) {
  EXPECT_EQ(text_after({"db=0,jobs*"}), "off resetchannels db=0 db=jobs* -@all");
  EXPECT_EQ(text_after({"db=0", "db=1", "resetdbs"}), "off resetchannels resetdbs -@all");
  EXPECT_EQ(text_after({"db=0", "alldbs"}), "off resetchannels -@all");
}

TEST(Rules, WhatIsWrongIsSaidAsRedisSaysIt) {
  const auto wrong = [](string_view word) {
    const std::string line = text_after({"~*", "&*", word});
    const std::string head = "Error in ACL SETUSER modifier '" + std::string(word) + "': ";
    return line.starts_with(head) ? line.substr(head.size()) : line;
  };
  for (const string_view word :
       {"foo", "%~k", "%RR~k", "%R", "~a b", "db=", "db=a,", "+", "(foo)", "(~a) +get)"}) {
    EXPECT_EQ(text_after({word}),
              "Error in ACL SETUSER modifier '" + std::string(word) + "': Syntax error");
  }
  for (const string_view word : {"+nope", "-nope", "+@nope", "+client|nope", "-get|x"}) {
    EXPECT_EQ(wrong(word), "Unknown command or category name in ACL") << word;
  }
  EXPECT_EQ(wrong("+client|id|x"), "Allowing first-arg of a subcommand is not supported");
  EXPECT_EQ(wrong("#abc").substr(0, 22), "The password hash must");
  EXPECT_EQ(wrong("<x").substr(0, 12), "The password");
  EXPECT_EQ(wrong("~b").substr(0, 38), "Adding a pattern after the * pattern (");
  EXPECT_EQ(wrong("&b").substr(0, 38), "Adding a pattern after the * pattern (");
  EXPECT_EQ(text_after({"(+get", "~a"}),
            "Unmatched parenthesis in acl selector starting at '(+get'.");
}

// Existing Redis ACLs must load.
TEST(Rules, CommandsThatOnlyRedisHasMayBeNamed) {
  EXPECT_EQ(text_after({"+@all", "-debug"}), "off resetchannels +@all -debug");
  EXPECT_EQ(text_after({"+debug|sleep"}), "off resetchannels -@all +debug|sleep");
}

TEST(Rules, AreBounded) {
  Rules rules;
  std::vector<std::string> names;
  names.reserve(kRulesMax);
  for (size_t i = 0; i < kRulesMax; ++i) names.push_back("~" + std::to_string(i));
  const std::vector<string_view> words(names.begin(), names.end());
  EXPECT_EQ(change(rules, words).message().substr(0, 29), "a user has at most 1024 rules");
  const std::string long_one = "~" + std::string(kRulesBytesMax, 'k');
  EXPECT_FALSE(text_after({long_one}).starts_with("off"));
  // Refused before each part is compared with all before it.
  std::string tables = "db=a";
  for (size_t i = 0; i < 2 * kRulesMax; ++i) tables += ",a";
  EXPECT_TRUE(text_after({tables}).starts_with("a user has at most 1024 rules")) << tables.size();
  std::string selector = "(";
  for (size_t i = 0; i < 2 * kRulesMax; ++i) selector += "~a ";
  EXPECT_TRUE(text_after({selector + ")"}).starts_with("a user has at most 1024 rules"));
}

TEST(Rules, ALineMakesTheSameRules) {
  const std::vector<string_view> words = {"on",           "off",       "nopass",
                                          "resetpass",    ">x",        ">y",
                                          "<x",           "~*",        "~a",
                                          "~b*",          "%R~a",      "%W~c",
                                          "resetkeys",    "&*",        "&n",
                                          "+@all",        "-@all",     "+@read",
                                          "-@read",       "+get",      "-get",
                                          "+client",      "-client",   "db=a,b",
                                          "alldbs",       "resetdbs",  "-client|id",
                                          "+client|id",   "+select|0", "(+get ~x)",
                                          "(db=q -get)",  "reset",     "clearselectors",
                                          "resetchannels"};
  Random random(1);
  for (int run = 0; run < 5'000; ++run) {
    Rules rules;
    for (uint64_t i = random.below(12); i > 0; --i) {
      Rules changed = rules;
      if (change(changed, {words[random.below(words.size())]}).ok()) rules = changed;
    }
    const Result<Rules> read = Rules::read(rules.text());
    ASSERT_TRUE(read.ok()) << rules.text();
    EXPECT_EQ(read->text(), rules.text());
    EXPECT_EQ(*read, rules) << rules.text();
  }
}

}  // namespace
}  // namespace ram::access
