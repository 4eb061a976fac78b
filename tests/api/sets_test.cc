// The handles of sets and sorted sets, and their edits in batches and attempts.

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <future>
#include <limits>
#include <string>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

class SetHandles : public ::testing::Test {
 protected:
  using Scored = std::vector<ScoredMember>;

  // Calls `start` with a callback, and waits for its result.
  template <class T, class Start>
  static T called_back(Start start) {
    std::promise<Result<T>> result;
    start([&result](Result<T> value) { result.set_value(std::move(value)); });
    return *result.get_future().get();
  }

  testing::TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = node_.table("t");
  Set set_ = table_.set("set");
  SortedSet board_ = table_.sorted_set("board");
};

TEST_F(SetHandles, ASetLivesFromItsFirstMemberToItsLast) {
  EXPECT_TRUE(*set_.add("a"));
  EXPECT_FALSE(*set_.add("a"));
  EXPECT_TRUE(called_back<bool>([&](auto done) { set_.add("b", {}, done); }));
  EXPECT_TRUE(called_back<bool>([&](auto done) { set_.contains("b", {}, done); }));
  EXPECT_FALSE(*set_.contains("c"));
  std::vector<std::string> members = *set_.members();
  std::ranges::sort(members);
  EXPECT_EQ(members, (std::vector<std::string>{"a", "b"}));
  EXPECT_TRUE(*set_.erase("a"));
  EXPECT_EQ(*set_.pop(), "b");
  EXPECT_EQ(*set_.pop(), std::nullopt);
  EXPECT_FALSE(*table_.contains("set"));
}

TEST_F(SetHandles, ASortedSetIsReadFromEitherEnd) {
  ASSERT_TRUE(node_.commit(Batch().sorted_set(table_, "board").add_all({{"a", 1}, {"b", 2}})).ok());
  EXPECT_TRUE(*board_.add("c", 2));
  EXPECT_EQ(*board_.increment("d", 4.5), 4.5);
  EXPECT_EQ(*board_.score("b"), 2);
  EXPECT_EQ(*board_.score("none"), std::nullopt);
  EXPECT_EQ(*board_.rank("c"), 2U);
  EXPECT_EQ(*board_.rank("c", ScoreEnd::kHighest), 1U);
  EXPECT_EQ(*board_.range(-2, 9), (Scored{{"c", 2}, {"d", 4.5}}));
  EXPECT_EQ(*board_.range(1, 2, ScoreEnd::kHighest), (Scored{{"c", 2}, {"b", 2}}));
  EXPECT_EQ(*board_.range_by_score({.min = 1, .excludes_min = true}, 1), (Scored{{"b", 2}}));
  EXPECT_EQ(called_back<Scored>([&](auto done) {
              board_.range_by_score({.max = 2}, 2, ScoreEnd::kHighest, {}, done);
            }),
            (Scored{{"c", 2}, {"b", 2}}));
  EXPECT_EQ(*board_.pop(ScoreEnd::kHighest), (Scored{{"d", 4.5}}));
  EXPECT_EQ(*board_.erase_by_score({.min = 2}), 2U);
  EXPECT_TRUE(*board_.erase("a"));
  EXPECT_EQ(*board_.range(0, -1, ScoreEnd::kHighest), Scored());
  EXPECT_EQ(*board_.pop(ScoreEnd::kLowest), Scored());
}

TEST_F(SetHandles, NanAndOtherKindsAreInvalid) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  EXPECT_EQ(board_.add("a", std::nan("")).status().code(), Code::kInvalid);
  EXPECT_EQ(board_.erase_by_score({.min = std::nan("")}).status().code(), Code::kInvalid);
  EXPECT_NE(board_.add("a", std::nan("")).status().message().find("NaN"), std::string::npos);
  EXPECT_EQ(board_.range_by_score({.max = std::nan("")}).status().code(), Code::kInvalid);
  EXPECT_FALSE(
      node_.attempt().apply(Batch().sorted_set(table_, "board").add("a", std::nan(""))).ok());
  ASSERT_TRUE(board_.add("a", kInfinity).ok());
  EXPECT_EQ(board_.increment("a", -kInfinity).status().code(), Code::kInvalid);
  EXPECT_EQ(table_.set("board").add("a").status().code(), Code::kInvalid);
  EXPECT_EQ(table_.set("board").contains("a").status().code(), Code::kInvalid);
}

TEST_F(SetHandles, ATransactionCommitsTheMemberThatItsAttemptPopped) {
  for (int member = 0; member < 400; ++member) ASSERT_TRUE(set_.add(std::to_string(member)).ok());
  std::string popped;
  const auto move_one = [&](Attempt& attempt) {
    const Result<BatchResult> result = attempt.apply(Batch().set(table_, "set").pop());
    popped = elements_of(result->answers[0]).at(0).value.value_or("");
    ASSERT_TRUE(attempt.apply(Batch().sorted_set(table_, "board").add(popped, 7)).ok());
  };
  ASSERT_TRUE(node_.transact(move_one).ok());
  EXPECT_FALSE(*set_.contains(popped));
  EXPECT_EQ(*set_.size(), 399U);
  EXPECT_EQ(*board_.score(popped), 7);
}

}  // namespace
}  // namespace ram
