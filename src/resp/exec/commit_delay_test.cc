#include "resp/exec/commit_delay.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>

namespace ram::resp {
namespace {
namespace commit_delay_test {

constexpr Duration kBusy = std::chrono::microseconds(400);
constexpr size_t kHalf = 20;  // of the clients
constexpr CommitDelay::Cycle kTakingTurns{kHalf, 0, kBusy, {}};
constexpr CommitDelay::Cycle kMerged{2 * kHalf, 2 * kHalf, kBusy, kBusy / 2};

size_t delays_in_a_period(CommitDelay& delay, const CommitDelay::Cycle& if_delayed) {
  size_t delays = 0;
  for (size_t i = 0; i < CommitDelay::kPeriod; ++i) {
    const bool is_delayed = delay.limit(kBusy) > Duration();
    if (is_delayed) ++delays;
    delay.on_cycle(is_delayed ? if_delayed : kTakingTurns);
  }
  return delays;
}

TEST(CommitDelay, IsUsedOnlyWhileRequestsFollowReplies) {
  constexpr CommitDelay::Cycle kFixedRate{4 * kHalf, 3 * kHalf, kBusy, 3 * kBusy};
  constexpr size_t kPeriods = CommitDelay::kPeriodMax / CommitDelay::kPeriod;
  CommitDelay delay;
  size_t delays = 0;
  for (size_t i = 0; i < kPeriods; ++i) delays += delays_in_a_period(delay, kFixedRate);
  EXPECT_EQ(delays, 6 * CommitDelay::kTrial);
  for (size_t i = 0; i < 3 * kPeriods; ++i) delays = delays_in_a_period(delay, kMerged);
  EXPECT_EQ(delays, CommitDelay::kPeriod - CommitDelay::kTrial);
}

TEST(CommitDelay, IsNotUsedIfItCostsThroughput) {
  CommitDelay delay;
  EXPECT_EQ(delays_in_a_period(delay, {2 * kHalf, 2 * kHalf, 2 * kBusy, kBusy}),
            CommitDelay::kTrial);
}

TEST(CommitDelay, IsBoundedAndFollowsTheTimeOfTheLastGroup) {
  CommitDelay delay;
  for (size_t i = 0; i < CommitDelay::kTrial; ++i) delay.on_cycle(kTakingTurns);
  EXPECT_EQ(delay.limit(kBusy), CommitDelay::kDelayPerBusy * kBusy);
  EXPECT_EQ(delay.limit(std::chrono::seconds(1)), CommitDelay::kDelayMax);
}

}  // namespace commit_delay_test
}  // namespace
}  // namespace ram::resp
