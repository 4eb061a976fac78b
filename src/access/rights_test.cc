#include "access/rights.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "access/testing/test_catalogue.h"
#include "base/random.h"

namespace ram::access {
namespace {

using std::string_view;

Rights rights_of(const std::vector<string_view>& words) {
  Rules rules;
  EXPECT_TRUE(rules.change(words, test_catalogue()).ok());
  return {rules, test_catalogue()};
}

// Which commands they allow, by their names.
std::string allowed(const Rights& rights) {
  std::string names;
  for (size_t i = 0; i < test_catalogue().size(); ++i) {
    if (!rights.may_run(i)) continue;
    names.append(names.empty() ? "" : " ").append(test_catalogue().row(i).name);
  }
  return names;
}

Denial ask(const Rights& rights, string_view command, const std::vector<KeyUse>& keys,
           string_view table = "0", string_view first_word = "") {
  Request request{.command = *test_catalogue().find(command), .first_word = first_word};
  request.keys = keys;
  request.table = table;
  return rights.check(request).denial;
}

TEST(Rights, CommandsAreAllowedInTheOrderOfTheRules) {
  EXPECT_EQ(allowed(rights_of({})), "");
  EXPECT_EQ(allowed(rights_of({"+@read"})), "get");
  EXPECT_EQ(allowed(rights_of({"+@write", "-@dangerous"})), "set");
  EXPECT_EQ(allowed(rights_of({"-@dangerous", "+@write"})), "set flushall");
  EXPECT_EQ(allowed(rights_of({"+client"})), "client client|id client|kill");
  EXPECT_EQ(allowed(rights_of({"+client", "-client|kill"})), "client client|id");
  EXPECT_EQ(allowed(rights_of({"+@all", "-client"})), "get set select flushall");
}

TEST(Rights, CategoriesOfNewerRedisVersionsHaveNoEffect) {
  EXPECT_EQ(allowed(rights_of({"+@read", "+@JSON", "+@array"})), "get");
  EXPECT_EQ(allowed(rights_of({"+@all", "-@search", "-client"})), "get set select flushall");
  const std::vector<string_view> misspelled = {"-@jsno"};
  EXPECT_FALSE(Rules().change(misspelled, test_catalogue()).ok());
}

TEST(Rights, ACommandMayBeAllowedWithOneFirstWordAlone) {
  const Rights rights = rights_of({"+select|0"});
  EXPECT_EQ(ask(rights, "select", {}, "0", "0"), Denial::kNone);
  EXPECT_EQ(ask(rights, "select", {}, "0", "1"), Denial::kCommand);
  EXPECT_EQ(ask(rights_of({"+select|0", "-select"}), "select", {}, "0", "0"), Denial::kCommand);
}

TEST(Rights, AKeyNeedsAPatternForAllThatIsDoneToIt) {
  const Rights rights = rights_of({"+@all", "%R~r*", "%W~w*", "~b*"});
  EXPECT_TRUE(rights.depend_on_keys());
  EXPECT_EQ(ask(rights, "get", {{"r1", true, false}, {"b1", true, false}}), Denial::kNone);
  EXPECT_EQ(ask(rights, "get", {{"r1", true, false}, {"w1", true, false}}), Denial::kKey);
  EXPECT_EQ(ask(rights, "set", {{"w1", false, true}}), Denial::kNone);
  EXPECT_EQ(ask(rights, "set", {{"w1", true, true}}), Denial::kKey);
  EXPECT_EQ(ask(rights, "set", {{"b1", true, true}}), Denial::kNone);
  EXPECT_EQ(ask(rights, "get", {{"w1", false, false}}), Denial::kNone);  // EXISTS
  EXPECT_EQ(ask(rights, "get", {{"x", false, false}}), Denial::kKey);
}

TEST(Rights, PrefixAccessNeedsAPatternThatCoversThePrefix) {
  const Rights rights = rights_of({"+@all", "~app:*", "~[ab]*", "~one", "~x?*"});
  const auto denial = [&rights](string_view prefix) {
    return ask(rights, "get", {{prefix, true, false, true}});
  };
  for (const string_view prefix : {"app:", "app:7", "xy"}) {
    EXPECT_EQ(denial(prefix), Denial::kNone) << prefix;
  }
  for (const string_view prefix : {"app", "", "one", "a", "x"}) {
    EXPECT_EQ(denial(prefix), Denial::kKey) << prefix;
  }
}

TEST(Rights, OneSelectorMustAllowAllOfIt) {
  const Rights rights = rights_of({"+get", "~a", "(+set ~b)"});
  EXPECT_EQ(ask(rights, "get", {{"a"}}), Denial::kNone);
  EXPECT_EQ(ask(rights, "set", {{"b"}}), Denial::kNone);
  EXPECT_EQ(ask(rights, "set", {{"a"}}), Denial::kKey);
  EXPECT_EQ(ask(rights, "flushall", {}), Denial::kCommand);
}

TEST(Rights, TablesAreAskedFor) {
  const Rights rights = rights_of({"+@all", "~*", "db=jobs*,0"});
  EXPECT_EQ(ask(rights, "get", {{"a"}}, "jobs7"), Denial::kNone);
  EXPECT_EQ(ask(rights, "get", {{"a"}}, "1"), Denial::kTable);
  EXPECT_EQ(rights.check({.command = 6, .all_tables = true}).denial, Denial::kTable);
  EXPECT_EQ(rights.check({.command = 2}).denial, Denial::kNone);  // touches none
}

TEST(Rights, APatternSubscriptionNeedsThatExactPattern) {
  const Rights rights = rights_of({"+@all", "&news:*"});
  const auto ask_for = [&rights](string_view channel, bool is_pattern) {
    const string_view channels[] = {channel};
    return rights.check({.command = 0, .channels = channels, .channels_are_patterns = is_pattern})
        .denial;
  };
  EXPECT_EQ(ask_for("news:a", false), Denial::kNone);
  EXPECT_EQ(ask_for("other", false), Denial::kChannel);
  EXPECT_EQ(ask_for("news:*", true), Denial::kNone);
  EXPECT_EQ(ask_for("news:a*", true), Denial::kChannel);
}

TEST(Rights, OnlyUnrestrictedRightsSkipChecks) {
  EXPECT_TRUE(Rights(Rules::allow_everything(), test_catalogue()).are_all());
  EXPECT_TRUE(rights_of({"+@all", "~*", "&*"}).are_all());
  for (const string_view less : {"-get", "resetkeys", "resetchannels", "db=0"}) {
    EXPECT_FALSE(rights_of({"+@all", "~*", "&*", less}).are_all()) << less;
  }
}

TEST(Rights, ReadingAllKeysNeedsAccessToAllKeys) {
  EXPECT_EQ(rights_of({"+@all", "~a*"}).check({.command = 0, .all_keys = true}).denial,
            Denial::kKey);
  EXPECT_EQ(rights_of({"+@all", "~*"}).check({.command = 0, .all_keys = true}).denial,
            Denial::kNone);
}

// A newer node revoked a category that this version does not know.
TEST(Rights, WhatCannotBeUnderstoodGivesNothing) {
  const Result<Rules> rules = Rules::read("on ~* &* +@all -@later");
  ASSERT_TRUE(rules.ok());
  EXPECT_EQ(allowed(Rights(*rules, test_catalogue())), "");
}

// The simplified rules must behave like the full sequence of rules that was applied.
TEST(Rights, NoRuleThatMattersIsForgotten) {
  const std::vector<string_view> words = {"+@all",   "-@all",       "+@read",      "-@read",
                                          "+@write", "-@dangerous", "+get",        "-get",
                                          "+client", "-client",     "+client|id",  "-client|id",
                                          "+set",    "-set",        "+@dangerous", "-client|kill"};
  Random random(2);
  for (int run = 0; run < 5'000; ++run) {
    Rules kept;
    Rules all;
    all.selectors[0].commands = {"-@all"};
    for (uint64_t i = random.below(10); i > 0; --i) {
      const string_view word = words[random.below(words.size())];
      ASSERT_TRUE(kept.change({&word, 1}, test_catalogue()).ok());
      all.selectors[0].commands.emplace_back(word);
    }
    EXPECT_EQ(allowed(Rights(kept, test_catalogue())), allowed(Rights(all, test_catalogue())))
        << kept.text();
  }
}

}  // namespace
}  // namespace ram::access
