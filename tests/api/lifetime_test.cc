// The lifetime rule of docs/reference/cpp/README.md: every handle may outlive its node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram::testing::lifetime {
namespace {

void expect_stopped(const char* call, const Status& status) {
  EXPECT_EQ(status.code(), Code::kUnavailable) << call;
  EXPECT_THAT(status.message(), ::testing::HasSubstr("has stopped")) << call;
}

class Lifetime : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(table_.put("a", "1").ok()); }

  TestCluster cluster_{1};
  Table table_ = cluster_[0].table("t");
};

TEST_F(Lifetime, CallsOfHandlesFailOnceTheNodeIsGone) {
  const Table ordered = *cluster_[0].create_table("o", {.ordered = true});
  AsyncNode node = async(cluster_[0]);
  const Election election(table_, "leader");
  Hash hash = table_.hash("h");
  cluster_.destroy(0);

  for (const Reads reads : {Reads::kLocal, Reads::kQuorum, Reads::kStale}) {
    expect_stopped("get", table_.get("a", {.reads = reads}).status());
    expect_stopped("async get", async(table_).get("a", {.reads = reads}).get().status());
    expect_stopped("size", table_.size({.reads = reads}).status());
    expect_stopped("snapshot", table_.snapshot("", {.reads = reads}).status());
    expect_stopped("range", ordered.range({}, {}, {.reads = reads}).status());
    expect_stopped("hash", hash.get("f", {.reads = reads}).status());
  }
  expect_stopped("put", table_.put("a", "2").status());
  expect_stopped("update", table_.update("a", "", [](auto) { return ""; }).status());
  expect_stopped("hash", hash.set("f", "v").status());
  expect_stopped("set", table_.set("s").size().status());
  expect_stopped("sorted set", table_.sorted_set("z").size().status());
  expect_stopped("list", table_.list("l").size().status());
  expect_stopped("watch", table_.watch("a", [](const auto&) {}).status());
  expect_stopped("commit", node.commit(Batch().put("t", "a", "2")).get().status());
  expect_stopped("transact", node.transact([](Attempt&) {}).get().status());
  expect_stopped("campaign", election.campaign("me").status());
  expect_stopped("observe", election.observe([](const auto&) {}).status());
  expect_stopped("try_acquire", Lock::try_acquire(table_, "lock", "me").status());
}

TEST_F(Lifetime, HandlesWithStateEndWithTheNode) {
  Node& node = cluster_[0];
  Lock lock = *Lock::acquire(table_, "lock", "me");
  const Owner owner = *node.owner();
  const Watch watch = *node.watch([](const auto&) {});
  const Subscription subscription = *node.subscribe("channel", [](const auto&) {});
  const Listening listening = *node.listen([](const Event&) {});
  const SnapshotWatch followed =
      *table_.follow("", {.on_snapshot = [](const auto&) {}, .on_change = [](const auto&) {}});
  Reservation reservation = *Reservation::request(node, {});
  cluster_.destroy(0);

  EXPECT_FALSE(lock.holds());
  EXPECT_TRUE(lock.release().ok());
  EXPECT_FALSE(owner.holds());
  EXPECT_EQ(followed.place().cluster, watch.place().cluster);
  reservation.run([this] { expect_stopped("run", table_.put("a", "2").status()); });
  expect_stopped("commit", reservation.commit(Batch().put("t", "a", "2")).status());
}

// A Table must not be what keeps their data alive.
TEST(LifetimeOfReadSnapshots, TheyKeepShowingTheirData) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster[0].table("t").put("a", "1", Ttl(std::chrono::hours(1))).ok());
  const Moment moment = cluster[0].moment();
  Attempt attempt = cluster[0].attempt();
  cluster.destroy(0);
  TestCluster(1).destroy(0);  // which looks for data to free

  EXPECT_EQ(moment.get("t", "a").value_or(Found()).value, "1");
  EXPECT_TRUE(moment.ending("t", "a").has_value());
  attempt.put("t", "b", "2");
  EXPECT_EQ(attempt.get("t", "a").value_or(Found()).value, "1");
}

TEST_F(Lifetime, CallsInOtherThreadsFailOrAreRightWhileTheNodeIsDestroyed) {
  const Lock held = *Lock::acquire(table_, "lock", "me");
  std::atomic<int> calls = 0;
  const auto repeat = [&calls](const std::function<Status()>& call) {
    return std::jthread([&calls, call](const std::stop_token& stop) {
      for (bool is_first = true; !stop.stop_requested(); is_first = false) {
        EXPECT_NE(call().code(), Code::kInvalid);
        calls += is_first ? 1 : 0;
        std::this_thread::yield();
      }
    });
  };
  const auto read = [this](Reads reads) {
    const auto found = table_.get("a", {.reads = reads});
    EXPECT_TRUE(!found.ok() || *found == "1");
    return found.status();
  };
  const std::jthread threads[] = {repeat([&] { return read(Reads::kLocal); }),
                                  repeat([&] { return read(Reads::kStale); }),
                                  repeat([&] { return table_.hash("h").add("n", 1).status(); })};
  std::future<Result<Lock>> waiter =
      std::async(std::launch::async, [this] { return Lock::acquire(table_, "lock", "other"); });
  ASSERT_TRUE(eventually([&] { return calls == 3; }));
  cluster_.destroy(0);
  const Result<Lock> taken = waiter.get();
  EXPECT_TRUE(!taken.ok() || !taken->holds());
}

TEST(LifetimeOfFunctions, TheNodesDestructorDestroysThemThoughTheyHoldHandles) {
  auto captured = std::make_shared<std::optional<Table>>();
  const std::weak_ptr<void> seen = captured;
  NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  options.log = [captured](Severity, std::string_view) {};
  options.on_failure = [captured](const Status&) {};
  std::unique_ptr<Node> node = *Node::start(std::exchange(options, {}));
  ASSERT_TRUE(node->on_event([captured](const Event&) {}).ok());
  ASSERT_TRUE(node->wait_until_ok(kPatience).ok());
  *std::exchange(captured, nullptr) = node->table("t");
  node.reset();
  EXPECT_TRUE(seen.expired());
}

}  // namespace
}  // namespace ram::testing::lifetime
