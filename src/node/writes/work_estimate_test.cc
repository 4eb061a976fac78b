#include "node/writes/work_estimate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "machine/testing/level_two_operations.h"
#include "machine/testing/testing.h"
#include "node/memory/growth.h"
#include "store/store.h"
#include "value/arguments.h"
#include "value/cell.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"
#include "value/streams/stream.h"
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
  EXPECT_GE(WorkEstimator()
                .survey(store, value::encode_transaction(1, conditions, 1, operations, level))
                .work,
            kRows * value::Work::kElementBytes);
}

TEST(WorkEstimate, CountsWhatEarlierWritesAddUntilTheyAreApplied) {
  using value::testing::Transaction;
  constexpr size_t kBytes = 100'000;
  const store::Store store(/*hash_seed=*/2);  // the two keys get different slots
  WorkEstimator estimator;
  uint64_t last = 0;
  const auto work_of = [&](uint64_t applied, const Transaction& transaction) {
    estimator.note_progress(Sequence(applied), Sequence(last++));
    return estimator.survey(store, transaction.bytes()).work;
  };
  const auto peek = [](std::string_view key) { return Transaction().with(value::kListPeek, key); };
  value::ArgumentWriter element;
  element.add(std::string(kBytes, 'e'));
  work_of(
      0, Transaction().operation(element.in({.kind = value::kListPush, .table = "t", .key = "a"})));
  EXPECT_LT(work_of(0, peek("b")), kBytes);
  EXPECT_GT(work_of(0, peek("a").with(value::kListPushHand, "b")), kBytes);
  for (int i = 0; i < 5; ++i) EXPECT_GT(work_of(2, peek("b")), kBytes);
  // The queue never becomes empty.
  for (int i = 0; i < 5; ++i) work_of(last - 1, peek("b"));
  EXPECT_LT(work_of(last - 1, peek("b")), kBytes);
}

TEST(WorkEstimate, ATrimSkipsTheEntriesOfUnappliedDeliveries) {
  const auto on_stream = [](const std::vector<std::string>& words, value::Operation operation) {
    value::ArgumentWriter arguments;
    for (const std::string& word : words) arguments.add(word);
    operation.table = "t";
    operation.key = "k";
    return value::testing::Transaction().operation(arguments.in(operation)).bytes();
  };
  const std::string zero = value::id_bytes({});
  machine::testing::Node node;
  const std::string record = machine::testing::record_of(
      NodeId(7), 1, 0,
      {on_stream({"g", zero},
                 {.kind = value::kStreamCreateGroup, .flags = value::kStreamCreatesKey})});
  ASSERT_TRUE(node.machine().apply(node.machine().applied().next(), record, nullptr, NodeId()));
  WorkEstimator estimator;
  const auto work_of = [&](const std::string& transaction) {
    return estimator.survey(node.store(), transaction).work;
  };
  for (int i = 0; i < 1'000; ++i) {
    work_of(on_stream({"f", "v"}, {.kind = value::kStreamAdd, .flags = value::kStreamAutoId}));
  }
  const std::string trim = on_stream(
      {zero},
      {.kind = value::kStreamTrimByGroups, .flags = value::kStreamOnlyAcknowledged, .second = 1});
  const size_t before = work_of(trim);
  work_of(on_stream({"g", "c", zero},
                    {.kind = value::kStreamDeliver, .delta = 1'000, .second = INT32_MAX}));
  EXPECT_GT(work_of(trim), 10 * before);
}

TEST(WorkEstimate, TakesAnyOperationOnAKeyOfAnyKind) {
  machine::testing::Node node;
  machine::testing::Generator generator;
  generator.words = 1'000;
  const auto one = [&](const machine::testing::ReleasedOperation& released, uint64_t repeats) {
    value::testing::Transaction transaction;
    generator.append(transaction, released, {.table = "t", .key = "k"}, repeats);
    return transaction;
  };
  uint64_t sent = 0;
  for (const auto& first : machine::testing::kLevelTwoOperations) {
    for (const uint64_t repeats : {1U, 300U}) {
      const std::string record = machine::testing::record_of(
          NodeId(7), sent + 1, sent,
          {value::testing::Transaction().erase("k").bytes(), one(first, repeats).bytes()});
      sent += 2;
      ASSERT_TRUE(node.machine().apply(node.machine().applied().next(), record, nullptr, NodeId()));
      for (const auto& second : machine::testing::kLevelTwoOperations) {
        const size_t work = WorkEstimator().survey(node.store(), one(second, 1).bytes()).work;
        EXPECT_GT(work, 0U);
        EXPECT_LT(work, kRecordWorkWanted);
      }
    }
  }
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
    EXPECT_EQ(std::ssize(transaction) + WorkEstimator().survey(store, transaction).growth_overhead,
              growth_bound_of(store, transaction));
  };
  expect_bound(with({.kind = value::OperationKind::kPutKeeping, .table = "t", .key = "k"}));
  value::ArgumentWriter member;
  member.add_score(1).add("member");
  expect_bound(with(member.in({.kind = value::kSortedSetAdd, .table = "t", .key = "z"})));
  value::ArgumentWriter text;
  text.add("text");
  const std::string patch = with(text.in({.kind = value::kPatch, .table = "t", .key = "k"}));
  EXPECT_EQ(WorkEstimator().survey(store, patch).growth_overhead, 0);
}

}  // namespace
}  // namespace ram::node
