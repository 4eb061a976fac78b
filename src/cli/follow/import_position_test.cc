#include "cli/follow/import_position.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

namespace ram::cli {
namespace {

ImportPosition decoded_position(const std::string& text) {
  return ImportPosition::decode(text).value_or(ImportPosition{.source = "not decoded"});
}

TEST(ImportPosition, UnderstandsThePositionsOfVersion04) {
  const ImportPosition following = decoded_position("following,10.0.0.9:6379,abc,700,3,0,,,0,3");
  EXPECT_EQ(following.state, MigrationState::kFollowing);
  EXPECT_EQ(following.offset, 700U);
  EXPECT_EQ(following.tables, (std::set<std::string>{"0", "3"}));
  EXPECT_TRUE(following.fences.empty());

  const ImportPosition fenced = decoded_position("following,10.0.0.9:6379,abc,700,0,0,1,20,0");
  EXPECT_EQ(fenced.state, MigrationState::kFencing);
  ASSERT_EQ(fenced.fences.size(), 1U);
  EXPECT_EQ(fenced.fences[0].address, "10.0.0.9:6379");
  EXPECT_EQ(fenced.fences[0].before.command(), (WriteSettings{"1", "20"}.command()));

  EXPECT_EQ(decoded_position("final,10.0.0.9:6379,abc,700,0,0,0,10,0").state,
            MigrationState::kDone);
  EXPECT_FALSE(ImportPosition::decode("aborted"));
}

// Later versions must be able to finish a migration that this one began.
TEST(ImportPosition, HasTheGoldenTextOfVersion05) {
  const ImportPosition position{.state = MigrationState::kFencing,
                                .source = "h:1",
                                .id = "abc",
                                .offset = 700,
                                .database = "3",
                                .writes = 2,
                                .tables = {"0", "3"},
                                .cuts_over = true,
                                .fences = {{"h:2", "run", {"1", "20"}}},
                                .replicas = std::vector<std::string>{"h:2", "a b:3"},
                                .seen_replicas = {"h:4"}};
  const std::string golden =
      "fencing,h:1,abc,700,3,2,,,0,3,writes=0.5,loader=cut-over,fence=h:2/run/1/20,"
      "replicas=h:2/a%20b:3/,seen=h:4";
  EXPECT_EQ(position.encode(), golden);
  EXPECT_EQ(decoded_position(golden).encode(), golden);
  EXPECT_EQ(ImportPosition{.state = MigrationState::kDone}.encode(), "done,,,0,0,0,,");
}

TEST(ImportPosition, KeepsTheRunIdAndABoundedNumberOfReplicas) {
  ImportPosition position{.run_id = "abc"};
  for (int port = 100; port > 0; --port) position.see_replicas({"h:" + std::to_string(port)});
  const ImportPosition read = decoded_position(position.encode());
  EXPECT_EQ(read.run_id, "abc");
  EXPECT_EQ(read.seen_replicas.size(), 33U);
  EXPECT_TRUE(read.seen_replicas.contains("h:1"));
}

TEST(ImportPosition, ResumesWithinACommandOnlyIfThisVersionHasSplitIt) {
  EXPECT_EQ(decoded_position("following,10.0.0.9:6379,abc,700,0,2,,,0").id, "");
  EXPECT_EQ(decoded_position(ImportPosition{.id = "abc", .writes = 2}.encode()).id, "abc");
}

TEST(ImportPosition, StaysOneWordWhateverAReplicaCallsItself) {
  const std::string address = "a b,c/d%41=\n\xff:1%";
  ImportPosition position{.state = MigrationState::kFencing, .tables = {"0"}, .cuts_over = true};
  position.fences = {{address, "run", {"2", "0"}}, {"[::1]:6379", "", {"0", "10"}}};
  position.replicas = {address, "[::1]:6379"};
  position.seen_replicas = {address};
  const std::string text = position.encode();
  EXPECT_TRUE(text.starts_with("fencing,"));
  EXPECT_EQ(text.find_first_of(" \n"), std::string::npos);

  const ImportPosition again = decoded_position(text);
  ASSERT_EQ(again.fences.size(), 2U);
  EXPECT_EQ(again.fences[0].address, address);
  EXPECT_EQ(again.replicas, position.replicas);
  EXPECT_EQ(again.encode(), text);
}

}  // namespace
}  // namespace ram::cli
