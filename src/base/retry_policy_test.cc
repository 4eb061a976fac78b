#include "base/retry_policy.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "base/reason.h"

namespace ram {
namespace {
namespace retry_policy_test {

using namespace std::chrono_literals;
using Step = RetryPolicy::Step;

TEST(RetryPolicy, AReadCountsOnlyOnAFreshSnapshot) {
  RetryPolicy policy;
  EXPECT_EQ(policy.on_run({}), Step::kReadBarrier);
  EXPECT_EQ(policy.on_recheck(false), Step::kReadBarrier);
  EXPECT_EQ(policy.on_barrier(), Step::kRun);
  EXPECT_EQ(policy.on_run({}), Step::kDone);
  policy.restart();
  EXPECT_EQ(policy.on_run({}), Step::kReadBarrier);
  EXPECT_EQ(policy.on_recheck(true), Step::kDone);
}

TEST(RetryPolicy, ConflictsLeadToPausesAndThenToAReservation) {
  RetryPolicy policy(
      {.needs_reservation = [](uint32_t conflicts, Duration, Duration) { return conflicts > 1; }});
  EXPECT_EQ(policy.on_conflict(1ms), Step::kPause);
  EXPECT_EQ(policy.pause(), 0ms);
  EXPECT_EQ(policy.after_pause(), Step::kRun);
  Duration longest{};
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(policy.on_conflict(1ms), Step::kPause);
    EXPECT_EQ(policy.after_pause(), Step::kReserve);
    longest = std::max(longest, policy.pause());
  }
  EXPECT_GT(longest, 13ms);
  EXPECT_LT(longest, 26ms);
}

TEST(RetryPolicy, OnlyTheFirstCommitIsSentCloseToTheDeadline) {
  RetryPolicy policy;
  EXPECT_EQ(policy.on_run({.changes = true}, {50ms, 1s}), Step::kCommit);
  EXPECT_EQ(policy.on_conflict(1ms, {49ms, 1s}), Step::kGiveUp);
  EXPECT_EQ(policy.on_run({.changes = true}, {49ms, 1s}), Step::kGiveUp);
}

TEST(RetryPolicy, OneSlowRunDoesNotEndTheCallEarly) {
  RetryPolicy policy;
  EXPECT_EQ(policy.on_run({.changes = true, .took = 600ms}, {400ms, 1s}), Step::kCommit);
  EXPECT_EQ(policy.on_conflict(1ms, {399ms, 1s}), Step::kPause);
  EXPECT_EQ(policy.on_reserved({398ms, 1s}), Step::kRun);
}

TEST(RetryPolicy, AFailedPreparationEndsAWriteButNotARead) {
  const Status lost = Status::unknown_outcome("lost");
  for (const bool changes : {false, true}) {
    RetryPolicy policy;
    EXPECT_EQ(policy.on_run({.changes = changes, .needs_preparation = true}), Step::kPrepare);
    EXPECT_EQ(policy.on_prepared(lost), changes ? Step::kGiveUp : Step::kRun);
    EXPECT_FALSE(policy.is_fresh());
  }
  EXPECT_FALSE(RetryPolicy::preparation_error(lost).perhaps_applied());
}

TEST(RetryPolicy, FullDisksEndAReadOfExpiredKeys) {
  RetryPolicy policy;
  EXPECT_EQ(policy.on_run({.changes = false, .needs_preparation = true}), Step::kPrepare);
  EXPECT_EQ(policy.on_prepared(with_reason(Reason::kDisksFull, Status::unavailable("full"))),
            Step::kGiveUp);
}

TEST(RetryPolicy, ASlowNetworkShortensLaterDeadlinesButAFailoverDoesNot) {
  RetryPolicy policy;
  for (const Duration took : {1ms, 800ms}) policy.on_applied(took);
  EXPECT_EQ(policy.spare_time({1800ms, 1800ms}), 1700ms);
  for (const Duration took : {1ms, 150ms, 150ms}) policy.on_applied(took);
  policy.restart();
  EXPECT_EQ(policy.spare_time({1800ms, 1800ms}), 1200ms);
}

}  // namespace retry_policy_test
}  // namespace
}  // namespace ram
