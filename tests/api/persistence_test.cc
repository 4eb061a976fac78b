// Nodes with NodeOptions::data_dir.

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram::testing {
namespace {

class DataDir : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void add_disk(NodeOptions& options) const { options.data_dir = root_ + "/" + options.name; }
  NodeOptions single(const std::string& name) {
    NodeOptions options;
    options.name = name;
    options.cluster_listen = "127.0.0.1:0";
    options.log = log_.sink(name);
    add_disk(options);
    return options;
  }
  static std::unique_ptr<Node> start(NodeOptions options) {
    Result<std::unique_ptr<Node>> node = Node::start(std::move(options));
    EXPECT_TRUE(node.ok()) << node.status().message();
    EXPECT_EQ((*node)->wait_until_ok(kPatience).message(), "");
    return std::move(*node);
  }

  std::string root_ = ::testing::TempDir() + "ram-data-XXXXXX";
  LogLines log_;
};

TEST_F(DataDir, AStoppedNodeReleasesItsDirectoryAndTheNextTakesItsName) {
  NodeOptions options = single("first");
  const auto first = start(options);
  ASSERT_TRUE(first->table("t").put("saved", "1").ok());
  ASSERT_TRUE(first->save().ok());
  ASSERT_TRUE(first->table("t").put("logged", "2").ok());
  EXPECT_EQ(Node::start(options).status().code(), Code::kInvalid);
  ASSERT_TRUE(first->stop().ok());
  options.name = "other";
  EXPECT_EQ(Node::start(options).status().code(), Code::kInvalid);

  options.name = "";
  const auto second = start(options);
  EXPECT_EQ(second->name(), "first");
  EXPECT_TRUE(second->status()->durable);
  EXPECT_EQ(second->status()->disk.start, DiskStart::kResumed);
  EXPECT_EQ(*second->table("t").size(), 2U);
}

TEST_F(DataDir, StopKeepsTheMemberAndLeaveRemovesIt) {
  TestCluster cluster(3, [this](NodeOptions& options) { add_disk(options); });
  ASSERT_TRUE(cluster[2].stop().ok());
  EXPECT_EQ(cluster[2].leave().code(), Code::kUnavailable);
  ASSERT_TRUE(cluster[0].table("t").put("k", "v").ok());
  EXPECT_EQ(cluster[0].status()->voters, 3U);

  cluster.destroy(2);
  cluster.restart(2);
  std::promise<Result<SyncedNodes>> answer;
  cluster[0].wait_for_syncs({.local = true, .others = 2}, kPatience,
                            [&answer](const Result<SyncedNodes>& got) { answer.set_value(got); });
  const Result<SyncedNodes> synced = answer.get_future().get();
  EXPECT_TRUE(synced->local);
  EXPECT_EQ(synced->others, 2U);

  EXPECT_EQ(cluster[2].leave().message(), "");
  EXPECT_TRUE(eventually([&] { return cluster[0].status()->members == 2; }));
  EXPECT_FALSE(std::filesystem::exists(root_ + "/n3/manifest"));
}

TEST_F(DataDir, AnIoErrorStopsTheNodeAndTellsTheProgram) {
  std::promise<Status> told;
  std::future<Status> failure = told.get_future();
  NodeOptions options = single("n");
  options.on_failure = [&told](const Status& why) { told.set_value(why); };
  const auto node = start(options);
  ASSERT_TRUE(node->table("t").put("k", "v").ok());
  EXPECT_TRUE(eventually([&] {
    std::error_code raced;
    std::filesystem::remove_all(options.data_dir, raced);
    return !raced;
  }));
  EXPECT_EQ(node->save().code(), Code::kUnavailable);
  ASSERT_EQ(failure.wait_for(kPatience), std::future_status::ready);
  const Status why = failure.get();
  EXPECT_EQ(why.code(), Code::kUnavailable);
  EXPECT_NE(why.message().find(options.data_dir), std::string::npos) << why.message();
  EXPECT_EQ(node->table("t").put("k", "w").status().code(), Code::kUnavailable);
  EXPECT_EQ(node->table("t").get("k").status().code(), Code::kUnavailable);
  EXPECT_EQ(node->stop().message(), why.message());
}

TEST_F(DataDir, AMemoryOnlyNodeSavesNothingAndLeavesWhenItStops) {
  NodeOptions options = single("n");
  options.data_dir = "";
  const auto node = start(options);
  EXPECT_EQ(node->save().code(), Code::kInvalid);
  EXPECT_EQ(node->status()->disk.state, DiskState::kOff);
  EXPECT_TRUE(node->stop().ok());
  EXPECT_TRUE(node->leave().ok());
}

// A copy of a running node's directory is what a crash leaves.
TEST_F(DataDir, TheLockOfACrashedProcessIsFreeAtOnce) {
  NodeOptions options = single("only");
  const auto first = start(options);
  const auto held = Lock::try_acquire(first->table("locks"), "job", "first");
  ASSERT_TRUE(held.ok() && held->has_value());
  const std::string crashed = root_ + "/crashed";
  ASSERT_TRUE(eventually([&] {
    std::filesystem::remove_all(crashed);
    std::error_code was_renamed_meanwhile;
    std::filesystem::copy(options.data_dir, crashed, was_renamed_meanwhile);
    return !was_renamed_meanwhile;
  }));
  options.data_dir = crashed;
  const auto second = start(options);
  ASSERT_EQ(second->status()->disk.start, DiskStart::kResumed);
  const auto taken = Lock::try_acquire(second->table("locks"), "job", "second");
  ASSERT_TRUE(taken.ok());
  EXPECT_TRUE(taken->has_value());
}

}  // namespace
}  // namespace ram::testing
