#include "sim/workloads/history.h"

#include <gtest/gtest.h>

#include "base/limits.h"

namespace ram::sim {
namespace {

TEST(History, AWriteKeepsTheRevisionThatItsWriterWasTold) {
  History history;
  history.operations.push_back(
      {.is_write = true, .ending = StoreOperation::Ending::kDone, .ended = 1, .revision = 5});
  const StoreOperation& write = history.operations.front();
  history.lose(/*revision=*/5, /*until=*/1, /*inherited=*/4);
  EXPECT_EQ(write.revision, 5 + kRevisionsLostMax);
  EXPECT_EQ(write.revision_told, 5U);
  history.lose(kRevisionsLostMax, /*until=*/1, /*inherited=*/4);
  EXPECT_EQ(write.ending, StoreOperation::Ending::kUnknown);
  EXPECT_EQ(write.revision, 0U);
  EXPECT_EQ(write.revision_told, 5U);
}

TEST(History, AWriteWhoseConditionFailedMayTakeEffectOnlyInADivergentLog) {
  History history;
  history.operations.push_back(
      {.is_write = true, .ending = StoreOperation::Ending::kDone, .ended = 2});
  history.lose(/*revision=*/5, /*until=*/2, /*inherited=*/5, /*may_diverge=*/true);
  EXPECT_EQ(history.operations.at(0).ending, StoreOperation::Ending::kDone);
  History with_prefix = history;
  with_prefix.lose(/*revision=*/5, /*until=*/1, /*inherited=*/5);
  EXPECT_TRUE(with_prefix.operations.empty());
  history.lose(/*revision=*/5, /*until=*/1, /*inherited=*/5, /*may_diverge=*/true);
  EXPECT_EQ(history.operations.at(0).ending, StoreOperation::Ending::kUnknown);
}

}  // namespace
}  // namespace ram::sim
