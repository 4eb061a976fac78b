#include "node/progress/member_progress.h"

#include <gtest/gtest.h>

#include <chrono>

namespace ram::node {
namespace {

// A member that answers every query, and never acknowledges the one entry that it was sent.
class WaitingMember : public ::testing::Test {
 protected:
  static constexpr Duration kStep = std::chrono::milliseconds(25);

  bool progresses(uint64_t bytes, ProgressAnswer::Counts counts = ProgressAnswer::Counts::kLog) {
    now_ += kStep;
    progress_.on_answer({Term(1), now_, counts, bytes});
    progress_.observe({now_, kStep, now_, LogIndex(1), LogIndex(2), 2 * kStep});
    return progress_.stalled_for() == Duration();
  }

 private:
  MemberProgress progress_;
  Instant now_{};
};

TEST_F(WaitingMember, AConnectionThatKeepsBreakingMustGetFurther) {
  EXPECT_TRUE(progresses(9'000));
  EXPECT_FALSE(progresses(9'000));
  EXPECT_TRUE(progresses(9'001));
  EXPECT_FALSE(progresses(0));
  EXPECT_FALSE(progresses(50));
  EXPECT_TRUE(progresses(700));
  EXPECT_FALSE(progresses(50));
  EXPECT_FALSE(progresses(700));
  EXPECT_TRUE(progresses(701));
}

TEST_F(WaitingMember, HandshakesOfSnapshotSourcesAreNoProgress) {
  constexpr auto kSnapshot = ProgressAnswer::Counts::kSnapshot;
  EXPECT_TRUE(progresses(500, kSnapshot));
  for (const uint64_t bytes : {1'000U, 1'500U, 500U, 1'000U})
    EXPECT_FALSE(progresses(bytes, kSnapshot));
  EXPECT_TRUE(progresses(20'000, kSnapshot));
}

TEST_F(WaitingMember, WithoutACountItGetsTheTimeOfTheSlowestLink) {
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(progresses(0, ProgressAnswer::Counts::kNothing));
  EXPECT_FALSE(progresses(0, ProgressAnswer::Counts::kNothing));
}

TEST(MemberLag, ItLastsUntilAnEntryIsAcknowledgedPromptly) {
  using std::chrono::seconds;
  MemberProgress progress;
  const auto lag_at = [&](uint64_t match, uint64_t commit) {
    progress.observe({{}, seconds(1), {}, LogIndex(match), LogIndex(commit), {}, LogIndex(commit)});
    return progress.lag();
  };
  EXPECT_EQ(lag_at(1, 10), seconds(0));
  EXPECT_EQ(lag_at(4, 20), seconds(1));
  EXPECT_EQ(lag_at(8, 30), seconds(2));
  EXPECT_EQ(lag_at(12, 40), seconds(2)) << "it has the timed entry, but is still behind";
  EXPECT_EQ(lag_at(45, 50), seconds(0));
  EXPECT_EQ(lag_at(46, 50), seconds(1));
  EXPECT_EQ(lag_at(50, 50), seconds(0));
}

}  // namespace
}  // namespace ram::node
