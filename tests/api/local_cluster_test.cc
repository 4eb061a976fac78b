// LocalCluster, and the printing of a Status, as a program's unit tests use them.

#include "ram/local_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <string>

namespace ram {
namespace {
namespace local_cluster_test {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

TEST(LocalClusters, TheOthersServeWhenTheLeaderIsKilled) {
  LocalCluster cluster = *LocalCluster::start(3);
  const size_t old = *cluster.leader();
  Table of_old = cluster[old].table("t");
  cluster.kill(old);
  cluster.kill(old);
  EXPECT_EQ(of_old.get("k").status().code(), Code::kUnavailable);
  EXPECT_NE(*cluster.leader(), old);
  Node& survivor = cluster[(old + 1) % cluster.size()];
  ASSERT_EQ(survivor.table("t").put("k", "v").status().text(), "ok");
  EXPECT_EQ(survivor.status()->members, 3U);

  ASSERT_EQ(cluster.restart(old).text(), "ok");
  ASSERT_EQ(cluster.wait_until_ok().text(), "ok");
  EXPECT_EQ(*cluster[old].table("t").get("k"), "v");
  EXPECT_EQ(of_old.get("k").status().code(), Code::kUnavailable);
}

TEST(LocalClusters, ARollingRestartKeepsTheQuorum) {
  LocalCluster cluster = *LocalCluster::start(3);
  ASSERT_TRUE(cluster[0].table("t").put("k", "v").ok());
  for (size_t i = 0; i < cluster.size(); ++i) {
    ASSERT_EQ(cluster.restart(i).text(), "ok");
    ASSERT_EQ(cluster.wait_until_ok().text(), "ok");
    EXPECT_NE(cluster[i].status()->role, NodeRole::kStandby);
  }
  EXPECT_EQ(*cluster[0].table("t").get("k"), "v");
}

TEST(LocalClusters, WithDataDirectoriesAllNodesCanBeKilled) {
  std::string folder = ::testing::TempDir() + "local_cluster_XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  {
    LocalCluster cluster = *LocalCluster::start(3, [&](size_t i, NodeOptions& options) {
      options.data_dir = folder + "/" + std::to_string(i);
    });
    ASSERT_TRUE(cluster[0].table("t").put("k", "v").ok());
    for (size_t i = 0; i < cluster.size(); ++i) cluster.kill(i);
    for (size_t i = 0; i < cluster.size(); ++i) ASSERT_EQ(cluster.restart(i).text(), "ok");
    ASSERT_EQ(cluster.wait_until_ok().text(), "ok");
    EXPECT_EQ(*cluster[2].table("t").get("k"), "v");
  }
  std::filesystem::remove_all(folder);
}

TEST(LocalClusters, StandbysAreNotAwaitedToVote) {
  const LocalCluster cluster =
      *LocalCluster::start(7, [](size_t i, NodeOptions& options) { options.non_voting = i == 0; });
  EXPECT_EQ(cluster[0].status()->role, NodeRole::kStandby);
  EXPECT_EQ(cluster[*cluster.leader()].status()->members, 7U);
}

TEST(LocalClusters, WithoutAQuorumTheWaitsTimeOut) {
  LocalCluster cluster = *LocalCluster::start(3);
  const size_t old = *cluster.leader();
  cluster.kill(old);
  cluster.kill((old + 1) % 3);
  EXPECT_EQ(cluster.wait_until_ok(100ms).code(), Code::kUnavailable);
  cluster.kill((old + 2) % 3);
  EXPECT_EQ(cluster.leader(20ms).status().text(), "unavailable: no node leads");
}

TEST(LocalClusters, BadOptionsAreRefused) {
  const auto refusal = [](void (*change)(NodeOptions&)) {
    return LocalCluster::start(1, [=](size_t, NodeOptions& options) { change(options); })
        .status()
        .message();
  };
  EXPECT_THAT(LocalCluster::start(0).status().message(), HasSubstr("at least one node"));
  EXPECT_THAT(refusal([](NodeOptions& o) { o.non_voting = true; }), HasSubstr("may vote"));
  EXPECT_THAT(refusal([](NodeOptions& o) { o.join = {"127.0.0.1:1"}; }), HasSubstr("sets join"));
  EXPECT_THAT(refusal([](NodeOptions& o) { o.voters_max = 0; }), HasSubstr("voters_max"));
}

TEST(StatusText, AStatusPrints) {
  std::ostringstream out;
  out << Status() << "; " << Status::unknown_outcome("no answer");
  EXPECT_EQ(out.str(), "ok; unknown outcome: no answer");
  EXPECT_EQ(::testing::PrintToString(Status::invalid("sold out")), "invalid: sold out");
}

}  // namespace local_cluster_test
}  // namespace
}  // namespace ram
