#include "node/writes/work_estimate.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "store/store.h"
#include "value/cell.h"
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

}  // namespace
}  // namespace ram::node
