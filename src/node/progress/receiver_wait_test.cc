#include "node/progress/receiver_wait.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace ram::node {
namespace {

using namespace std::chrono_literals;

// A member without data whose link carries `link_`, beside writers that offer `writes_`. Both are
// bytes per sample. While the writers wait, they get a twentieth of the link.
class ReceiverWaitTest : public ::testing::Test {
 protected:
  // Returns for how long the writers have waited.
  Duration pass(Duration span) {
    constexpr Duration kGap = 25ms;
    Duration waited{};
    for (const Instant end = now_ + span; now_ < end; now_ += kGap) {
      const bool waits = wait_.do_writers_wait();
      const bool slows = waits && writes_ > link_ / 20;
      log_bytes_ += slows ? link_ / 20 : writes_;
      if (slows) waited += kGap;
      const ProgressAnswer before = answer_;
      answer_.echo = now_;
      answer_.counts = has_data_ ? ProgressAnswer::Counts::kLog : ProgressAnswer::Counts::kSnapshot;
      answer_.bytes += link_;
      wait_.on_answer(before, answer_);
      if (!has_data_) wait_.on_data_dropped(now_);
      wait_.observe({.now = now_,
                     .log_bytes = log_bytes_,
                     .is_outpaced = !waits && !has_caught_up_,
                     .are_writes_slowed = slows || is_another_slow_,
                     .is_slowest = slows,
                     .has_caught_up = has_caught_up_},
                    Timeouts(500ms));
    }
    return waited;
  }
  void catch_up_and_drop_again() {
    has_data_ = has_caught_up_ = true;
    pass(1s);
    has_data_ = has_caught_up_ = false;
  }
  void SetUp() override { catch_up_and_drop_again(); }

  ReceiverWait wait_;
  Instant now_ = Instant(1h);
  ProgressAnswer answer_{.term = {}};
  uint64_t log_bytes_ = 0;
  uint64_t link_ = 10'000;
  uint64_t writes_ = 4'000;
  bool has_data_ = false;
  bool has_caught_up_ = false;
  bool is_another_slow_ = false;
};

TEST_F(ReceiverWaitTest, ALinkBelowTwiceTheWritesIsWaitedForOnlyWhenTheyEase) {
  writes_ = 5'500;
  EXPECT_EQ(pass(1min), 0s) << "writers wait for a slow link";
  writes_ = 4'500;
  EXPECT_GT(pass(9s), 0s);
}

TEST_F(ReceiverWaitTest, AFastLinkIsWaitedForAfterTheMeasurementAndUntilItHasCaughtUp) {
  EXPECT_EQ(pass(3900ms), 0s);
  pass(200ms);
  EXPECT_EQ(pass(20s), 20s);
  has_data_ = true;
  EXPECT_EQ(pass(20s), 20s) << "it is abandoned with its snapshot in hand";
  has_caught_up_ = true;
  pass(100ms);
  EXPECT_FALSE(wait_.do_writers_wait());
}

TEST_F(ReceiverWaitTest, AWaitIsFollowedByTenMinutesWithout) {
  ASSERT_GT(pass(5s), 0s);
  catch_up_and_drop_again();
  EXPECT_EQ(pass(ReceiverWait::kRest), 0s) << "writers wait again";
  EXPECT_GT(pass(5s), 0s);
}

TEST_F(ReceiverWaitTest, AWaitThatHasSlowedNobodyNeedsNoRest) {
  writes_ = 100;
  pass(5s);
  ASSERT_TRUE(wait_.do_writers_wait());
  catch_up_and_drop_again();
  writes_ = 4'000;
  EXPECT_GT(pass(5s), 0s);
}

TEST_F(ReceiverWaitTest, TheWaitEndsWhenTheLinkSlowsDown) {
  ASSERT_GT(pass(5s), 0s);
  link_ = 7'000;
  EXPECT_LE(pass(1min), 8s) << "writers wait for a slow link";
}

TEST_F(ReceiverWaitTest, ALullDoesNotCommitTheWritersToASlowLink) {
  writes_ = 0;
  pass(10s);
  writes_ = 30'000;
  EXPECT_LE(pass(1min), 100ms) << "writers wait for a slow link";
}

TEST_F(ReceiverWaitTest, BurstsCountBetweenThemToo) {
  for (int i = 0; i < 10; ++i) {
    writes_ = 30'000;
    EXPECT_EQ(pass(8s), 0s) << "writers wait for a slow link";
    writes_ = 4'000;
    EXPECT_EQ(pass(12s), 0s);
  }
}

TEST_F(ReceiverWaitTest, WritesThatAnotherReceiverSlowsAreNoMeasure) {
  is_another_slow_ = true;
  EXPECT_EQ(pass(1min), 0s);
}

TEST_F(ReceiverWaitTest, AMemberThatKeepsItsDataIsNotWaitedFor) {
  has_data_ = true;
  EXPECT_EQ(pass(1min), 0s);
}

}  // namespace
}  // namespace ram::node
