#include "cli/load/dumped_shards.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ram::cli {
namespace {
namespace dumped_shards_test {

using Command = std::vector<std::string>;
using Kind = DefinitionKind;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr const char* kLibrary = "#!lua name=lib\nreturn 1";

// Shard b has another `app`, a library of its own, and no `old`.
const std::vector<Command>& sample() {
  static const std::vector<Command> kCommands = {
      {"ECHO", "ram dump of shard a, slots 0-8191"},
      {"ECHO", definition_echo({{Kind::kSetting, "notify-keyspace-events"}, ""})},
      {"ECHO", "ram dump of shard b, slots 8192-16383"},
      {"ECHO", definition_echo({{Kind::kLibrary, "lib"}, kLibrary})},
      {"ECHO", definition_echo({{Kind::kSetting, "notify-keyspace-events"}, "KA"})},
      {"ECHO", definition_echo({{Kind::kUser, "app"}, "off -@all"})},
      {"ECHO", definition_echo({{Kind::kUser, "old"}, std::nullopt})},
      {"ACL", "SETUSER", "app", "reset", "on", "+@all"},
      {"ACL", "SETUSER", "old", "reset", "on"}};
  return kCommands;
}

// The commands other than ECHO that `shard` runs.
std::vector<Command> feed(DumpedShards& dump, const std::vector<Command>& commands,
                          const std::string& shard) {
  std::vector<Command> run;
  for (const Command& command : commands) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    const resp::Words own = dump.step(words, shard);
    if (!own.empty() && own[0] != "ECHO") run.emplace_back(own.begin(), own.end());
  }
  return run;
}

TEST(DumpedShards, AShardGetsItsOwnDefinitionsOrElseThoseOfTheFirst) {
  for (const char* shard : {"a", "x", ""}) {
    DumpedShards dump;
    EXPECT_THAT(feed(dump, sample(), shard), ElementsAre(sample()[7], sample()[8]));
  }
  DumpedShards dump;
  EXPECT_THAT(feed(dump, sample(), "b"),
              ElementsAre(Command{"FUNCTION", "LOAD", "REPLACE", kLibrary},
                          Command{"ACL", "SETUSER", "app", "reset", "off", "-@all"}));
  EXPECT_EQ(dump.definitions_of("b"),
            (Definitions{{{Kind::kLibrary, "lib"}, kLibrary},
                         {{Kind::kSetting, "notify-keyspace-events"}, "KA"},
                         {{Kind::kUser, "app"}, "off -@all"}}));
  EXPECT_EQ(dump.definitions_of("a").at({Kind::kSetting, "notify-keyspace-events"}), "");
}

TEST(DumpedShards, NamesWhatNoShardGets) {
  DumpedShards dump;
  feed(dump, sample(), "");
  EXPECT_THAT(dump.dropped_by({"a", "b"}, /*with_users=*/true), IsEmpty());
  EXPECT_THAT(dump.dropped_by({""}, /*with_users=*/false), ElementsAre("library lib of shard b"));
  EXPECT_THAT(dump.dropped_by({"b"}, /*with_users=*/true),
              ElementsAre("user app of shard a", "user old of shard a"));
}

TEST(DumpedShards, KnowsWhichSlotsItHas) {
  DumpedShards dump;
  EXPECT_TRUE(dump.has_slots(kAllSlots));  // of an unsharded cluster
  feed(dump,
       {{"ECHO", "ram dump of shard b, slots 100-199"},
        {"ECHO", "ram dump of shard c, slots 200-299"},
        {"ECHO", "ram dump of shard d, slots 300-99999"},
        {"ECHO", "ram dump of shard , slots"}},
       "");
  EXPECT_EQ(dump.rows().size(), 2U);
  EXPECT_TRUE(dump.has_slots({150, 300}));
  EXPECT_FALSE(dump.has_slots({99, 200}));
  EXPECT_FALSE(dump.has_slots({200, 301}));
}

TEST(Definitions, OnlyWhatAllShardsHaveAlikeIsCommon) {
  const DefinitionName same{Kind::kUser, "same"};
  const DefinitionName changed{Kind::kUser, "changed"};
  const DefinitionName revoked{Kind::kUser, "revoked"};
  const DefinitionName late{Kind::kLibrary, "late"};
  std::set<DefinitionName> differing;
  EXPECT_EQ(common_definitions({{{same, "on"}, {changed, "on"}, {revoked, "on"}},
                                {{same, "on"}, {changed, "on"}},
                                {{same, "on"}, {changed, "off"}, {revoked, "on"}, {late, ""}}},
                               differing),
            (Definitions{{same, "on"}}));
  EXPECT_EQ(differing, (std::set{changed, revoked, late}));
}

}  // namespace dumped_shards_test
}  // namespace
}  // namespace ram::cli
