// What a program sees of a bootstrap, and of a crash of one of two voters.

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram::testing {
namespace {

bool has_two_voters(const Node& node) {
  const Result<NodeStatus> status = node.status();
  return status.ok() && status->state == NodeState::kOk && status->voters == 2;
}

TEST(Starts, ALoneNodeServesWhenItsStartReturns) {
  LogLines log;
  NodeOptions options;
  options.cluster_listen = "127.0.0.1:" + std::to_string(free_ports(1).front());
  options.log = log.sink("lone");
  const Result<std::unique_ptr<Node>> node = Node::start(options);
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_EQ((*node)->status()->state, NodeState::kOk);
  EXPECT_TRUE((*node)->table("t").put("color", "green").ok());
}

TEST(Starts, RevisionsKeepRisingWhenAllNodesRestartEmpty) {
  TestCluster cluster(1, stop_without_leaving);
  const uint64_t before = *cluster[0].table("t").put("color", "green");
  cluster.kill(0);
  cluster.restart(0);
  EXPECT_GT(*cluster[0].table("t").put("color", "blue"), before);
}

TEST(Starts, APairSurvivesTheCrashOfEitherVoter) {
  TestCluster pair(2, stop_without_leaving);
  for (const bool kills_leader : {true, false}) {
    const size_t victim = kills_leader ? pair.leader() : 1 - pair.leader();
    const std::string value = kills_leader ? "green" : "blue";
    ASSERT_TRUE(pair[victim].table("t").put("color", value).ok());
    const uint64_t revision = pair[victim].status()->revision;

    pair.kill(victim);
    pair.restart(victim);
    ASSERT_TRUE(eventually([&] { return has_two_voters(pair[0]) && has_two_voters(pair[1]); }));
    const auto color = pair[victim].table("t").get("color");
    ASSERT_TRUE(color.ok()) << color.status();
    EXPECT_EQ(*color, value);
    EXPECT_EQ(pair[victim].status()->revision, revision);
  }
}

}  // namespace
}  // namespace ram::testing
