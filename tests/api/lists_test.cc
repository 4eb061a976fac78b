#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <stop_token>
#include <string>
#include <vector>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram::testing {
namespace {
namespace lists_test {

using namespace std::chrono_literals;
using enum ListEnd;
using Strings = std::vector<std::string>;

TEST(Lists, AHandlePushesReadsAndPops) {
  TestCluster cluster(1);
  List list = cluster[0].table("t").list("l");
  EXPECT_EQ(*list.push(kBack, {"b", "c"}), 2U);
  EXPECT_EQ(*list.push(kFront, {"a"}), 3U);
  EXPECT_EQ(*list.push(kFront, {}), 3U);
  EXPECT_EQ(*list.range(1, 99), (Strings{"b", "c"}));
  EXPECT_EQ(*list.get(-3), "a");
  EXPECT_EQ(*list.get(3), std::nullopt);
  EXPECT_EQ(*list.pop(kBack), "c");

  Batch batch;
  batch.list("t", "l").set(0, "x").list("t", "l").move(kFront, "other", kBack);
  batch.list("t", "l").pop(kFront, 5);
  const Result<BatchResult> done = cluster[0].commit(std::move(batch));
  EXPECT_EQ(done->answers.at(3).value, "x");
  EXPECT_EQ(elements_of(done->answers.at(4)).at(0).value, "b");
  EXPECT_EQ(*list.pop(kBack), std::nullopt);
  EXPECT_FALSE(*cluster[0].table("t").contains("l"));
}

TEST(Lists, AWaitingPopGetsAnElementFromAnotherNode) {
  TestCluster cluster(3);
  List here = cluster[0].table("t").list("l");
  EXPECT_EQ(*here.wait_pop(kFront, {.timeout = 1ms}), std::nullopt);
  auto popped = std::async([&] { return here.wait_pop(kFront); });
  auto moved = std::async([&] { return here.wait_move(kFront, "working", kBack); });
  ASSERT_TRUE(cluster[1].table("t").list("l").push(kBack, {"job", "job"}).ok());
  EXPECT_EQ(*popped.get(), "job");
  EXPECT_EQ(*moved.get(), "job");
  EXPECT_EQ(*cluster[2].table("t").list("working").range(0, -1), Strings{"job"});
}

TEST(Lists, AWaitingPopEndsWithAStopRequestAWrongKindOrItsNode) {
  TestCluster cluster(1);
  Table table = cluster[0].table("t");
  std::stop_source stop;
  auto stopped =
      std::async([&] { return table.list("l").wait_pop(kFront, {.stop = stop.get_token()}); });
  auto orphaned = std::async([&] { return table.list("l").wait_pop(kFront); });
  ASSERT_TRUE(table.put("string", "a").ok());
  EXPECT_EQ(table.list("string").wait_pop(kFront).status().code(), Code::kInvalid);
  stop.request_stop();
  EXPECT_EQ(*stopped.get(), std::nullopt);
  (void)cluster[0].stop();
  EXPECT_FALSE(orphaned.get().ok());
}

}  // namespace lists_test
}  // namespace
}  // namespace ram::testing
