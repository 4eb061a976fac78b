#include "node/writes/work_estimate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "node/memory/growth.h"
#include "store/store.h"
#include "value/arguments.h"
#include "value/cell.h"
#include "value/collections/sorted_set.h"
#include "value/strings/patch.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

TEST(WorkEstimate, CountsTheRowsOfARangeGuard) {
  const store::Store store(/*hash_seed=*/1);
  constexpr uint64_t kRows = 10'000;
  const value::Condition guard{
      .kind = value::ConditionKind::kRangeIs, .table = "t", .count = kRows};
  const value::Operation put{.kind = value::OperationKind::kPut, .table = "t", .key = "k"};
  std::string conditions;
  std::string operations;
  const Level level = value::encode(conditions, guard);
  (void)value::encode(operations, put);
  EXPECT_GE(
      survey_write(store, value::encode_transaction(1, conditions, 1, operations, level)).work,
      kRows * value::Work::kElementBytes);
}

TEST(WorkEstimate, KnowsTheGrowthBoundUnlessThatDependsOnTheStore) {
  const store::Store store(/*hash_seed=*/1);
  std::string operations;
  size_t count = 0;
  Level level = kLevelZero;
  const auto with = [&](const value::Operation& operation) {
    level = std::max(level, value::encode(operations, operation));
    return value::encode_transaction(0, {}, ++count, operations, level);
  };
  const auto expect_bound = [&](const std::string& transaction) {
    EXPECT_EQ(std::ssize(transaction) + survey_write(store, transaction).growth_overhead,
              growth_bound_of(store, transaction));
  };
  expect_bound(with({.kind = value::OperationKind::kPutKeeping, .table = "t", .key = "k"}));
  value::ArgumentWriter member;
  member.add_score(1).add("member");
  expect_bound(with(member.in({.kind = value::kSortedSetAdd, .table = "t", .key = "z"})));
  value::ArgumentWriter text;
  text.add("text");
  const std::string patch = with(text.in({.kind = value::kPatch, .table = "t", .key = "k"}));
  EXPECT_EQ(survey_write(store, patch).growth_overhead, 0);
}

}  // namespace
}  // namespace ram::node
