// Ttl, Table::add, futures, and the messages of aborts.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <limits>
#include <string>
#include <type_traits>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace ram::testing;
using namespace std::chrono_literals;

static_assert(!std::is_constructible_v<decltype(WriteOptions::timeout), Ttl>);
static_assert(!std::is_convertible_v<std::chrono::seconds, Ttl>);

class Convenience : public ::testing::Test {
 protected:
  // In whole hours, rounded up; 0: the key has no TTL.
  int64_t hours_left(std::string_view key) {
    const std::chrono::nanoseconds left = table_.time_to_live(key)->value();
    return left == kForever ? 0 : std::chrono::ceil<std::chrono::hours>(left - 1min).count();
  }

  TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = node_.table("t");
};

TEST_F(Convenience, EveryCallThatSetsATtlTakesTheSameSpelling) {
  const Ttl ttl(2h);
  ASSERT_TRUE(table_.put("put", "v", ttl).ok());
  ASSERT_TRUE(*table_.insert("insert", "v", ttl));
  ASSERT_TRUE(*table_.compare_and_set("cas", 0, "v", ttl));
  const auto change = [](std::string_view) { return "v"; };
  ASSERT_TRUE(table_.update("update", "", change, ttl).ok());
  ASSERT_TRUE(table_.add("add", 1, ttl).ok());
  ASSERT_TRUE(table_.put("expire", "v").ok());
  ASSERT_TRUE(*table_.expire("expire", ttl));
  ASSERT_TRUE(node_.commit(Batch().put(table_, "batch", "v", ttl)).ok());
  ASSERT_TRUE(node_.transact([&](Attempt& edits) { edits.put(table_, "attempt", "v", ttl); }).ok());
  ASSERT_TRUE(async(table_).put("future", "v", ttl).get().ok());
  for (const char* key :
       {"put", "insert", "cas", "update", "add", "expire", "batch", "attempt", "future"}) {
    EXPECT_EQ(hours_left(key), 2) << key;
  }
}

TEST_F(Convenience, ADurationInBracesIsStillATimeout) {
  ASSERT_TRUE(table_.put("k", "v", {2h}).ok());
  EXPECT_EQ(hours_left("k"), 0);
}

TEST_F(Convenience, ATtlOutOfRangeDoesNotWrapAround) {
  for (const Ttl ttl :
       {Ttl(kForever), Ttl(std::chrono::years(400)), Ttl(std::chrono::days::max())}) {
    ASSERT_TRUE(table_.put("k", "v", ttl).ok());
    EXPECT_EQ(hours_left("k"), 0);
  }
  for (const Ttl ttl : {Ttl(0s), Ttl(std::chrono::years(-400))}) {
    EXPECT_EQ(table_.put("k", "v", ttl).status().code(), Code::kInvalid);
  }
}

TEST_F(Convenience, AddReturnsTheSumAndKeepsTheTtl) {
  EXPECT_EQ(*table_.add("n", 5, Ttl(2h)), 5);
  EXPECT_EQ(*table_.add("n", -7), -2);
  EXPECT_EQ(hours_left("n"), 2);
  EXPECT_EQ(*table_.add("n", 0, Ttl(kForever)), -2);
  EXPECT_EQ(hours_left("n"), 0);
  {
    const Owner owner = *node_.owner();
    EXPECT_EQ(*table_.add("n", 3, {.owner = &owner}), 1);
  }
  EXPECT_TRUE(eventually([&] { return !*table_.contains("n"); }));
}

TEST_F(Convenience, AddLeavesAloneWhatItCannotAddTo) {
  for (const std::string& value :
       {std::string("text"), std::to_string(std::numeric_limits<int64_t>::max())}) {
    ASSERT_TRUE(table_.put("n", value).ok());
    EXPECT_EQ(table_.add("n", 1, Ttl(2h)).status().code(), Code::kInvalid);
    EXPECT_EQ(*table_.get("n"), value);
    EXPECT_EQ(hours_left("n"), 0);
  }
}

TEST_F(Convenience, FuturesHaveTheResultsOfTheBlockingCalls) {
  AsyncTable table = async(table_);
  std::vector<std::future<Result<int64_t>>> sums;
  sums.reserve(100);
  for (int i = 0; i < 100; ++i) sums.push_back(table.add(std::string(40, 'n'), 1));
  int64_t expected = 0;
  for (auto& sum : sums) EXPECT_EQ(*sum.get(), ++expected);

  const uint64_t revision = *table.put("k", "a").get();
  EXPECT_FALSE(*table.insert("k", "b").get());
  EXPECT_EQ(table.fetch("k").get()->value().revision, revision);
  EXPECT_TRUE(*table.compare_and_set("k", revision, "c").get());
  const auto twice = [](std::string_view old) { return std::string(old).append(old); };
  EXPECT_EQ(*table.update("k", "", twice).get(), "cc");
  EXPECT_EQ(*table.get("k").get(), "cc");
  EXPECT_EQ(table.get(std::vector<std::string>{"absent", "k"}).get()->at(1), "cc");
  EXPECT_TRUE(*table.expire("k", Ttl(2h)).get());
  EXPECT_EQ(hours_left("k"), 2);
  EXPECT_TRUE(*table.persist("k").get());
  EXPECT_EQ(*table.time_to_live("k").get(), kForever);
  EXPECT_EQ(*table.take("k").get(), "cc");
  EXPECT_FALSE(*table.erase("k").get());
  EXPECT_TRUE(table.clear().get().ok());

  AsyncNode node = async(node_);
  EXPECT_TRUE(node.commit(Batch().put("t", "a", "1")).get().ok());
  EXPECT_TRUE(node.transact([](Attempt& edits) { edits.put("t", "b", "2"); }).get().ok());
  EXPECT_TRUE(node.fence().get().ok());
  EXPECT_EQ(*node.publish("channel", "text").get(), 0U);
  EXPECT_TRUE(*table.contains("b").get());
  EXPECT_EQ(*table.size().get(), 2U);
}

TEST_F(Convenience, AFutureHoldsAFailureAndOutlivesItsNode) {
  ASSERT_TRUE(node_.stop().ok());
  std::future<Result<uint64_t>> put = async(table_).put("k", "v");
  cluster_.destroy(0);
  EXPECT_EQ(put.get().status().code(), Code::kUnavailable);
}

TEST(AbortDeathTest, EachAbortOfTheHeadersPrintsItsReason) {
  const Result<std::string> failed = Status::unavailable("no quorum");
  EXPECT_DEATH((void)*failed, "failed Result was read: no quorum");
  EXPECT_DEATH((void)failed->size(), "failed Result was read: no quorum");
  EXPECT_DEATH((void)Result<int>(Status()), "an OK Status and no value");
  EXPECT_DEATH(
      {
        TestCluster cluster(1);
        (void)cluster[0].stop();
        (void)cluster[0].table("t").snapshot().begin();
      },
      "failed Snapshot was read: the node has stopped");
}

}  // namespace
}  // namespace ram
