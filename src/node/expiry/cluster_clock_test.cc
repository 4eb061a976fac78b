#include "node/expiry/cluster_clock.h"

#include <gtest/gtest.h>

#include "node/expiry/stamp_interval.h"

namespace ram::node {
namespace {

using namespace std::chrono_literals;

TEST(ClusterClock, StampsEveryHundredthOfTheWaitBetweenTwoAndSixtySeconds) {
  const ElapsedMs now{5'000'000};
  EXPECT_EQ(stamp_interval(now, ElapsedMs(INT64_MIN)), 2s);
  EXPECT_EQ(stamp_interval(now, ElapsedMs(5'200'000)), 2s);
  EXPECT_EQ(stamp_interval(now, ElapsedMs(6'000'000)), 10s);
  EXPECT_EQ(stamp_interval(now, ElapsedMs(11'000'000)), 60s);
  EXPECT_EQ(stamp_interval(now, ElapsedMs(INT64_MAX)), 60s);
}

TEST(ClusterClock, ALeaderCountsAllTimeOfItsRawClock) {
  ClusterClock clock;
  clock.lead(Term(2), ElapsedMs(500), 10s);
  EXPECT_TRUE(clock.has_led_in(Term(2)));
  EXPECT_FALSE(clock.has_led_in(Term(3)));
  EXPECT_EQ(clock.now(10s), ElapsedMs(500));
  EXPECT_EQ(clock.now(10s + 1'999us), ElapsedMs(501)) << "never ahead";
  EXPECT_EQ(clock.now(70s), ElapsedMs(60'500));
}

TEST(ClusterClock, ANewLeaderAddsTheTimeSinceTheLastStampArrived) {
  ClusterClock clock;
  clock.enter(10s);
  EXPECT_EQ(clock.measure(Term(1), ElapsedMs(500), 11s), ElapsedMs(1'500));
  clock.on_stamps(20s);
  EXPECT_EQ(clock.measure(Term(1), ElapsedMs(600), 22s), ElapsedMs(2'600));
}

TEST(ClusterClock, GoesOnFromWhatWasToldInTheTermOfTheLastEntry) {
  ClusterClock clock;
  clock.enter(10s);
  clock.hear(Term(4), ElapsedMs(9'000), 11s);
  clock.hear(Term(4), ElapsedMs(8'950), 12s);  // arrives out of order
  EXPECT_EQ(clock.measure(Term(4), ElapsedMs(500), 13s), ElapsedMs(11'000));
}

// The leader's clock stood still for a minute after its announcement, and then it started a TTL.
TEST(ClusterClock, TimeBeforeTheLastStampArrivedWouldEndKeysEarly) {
  ClusterClock clock;
  clock.hear(Term(4), ElapsedMs(700), 10s);
  clock.on_stamps(70s);
  EXPECT_EQ(clock.measure(Term(4), ElapsedMs(700), 71s), ElapsedMs(1'700));
}

// The clock of the leader of term 4 was ahead of that of term 5, which started TTLs by its own
// time.
TEST(ClusterClock, WhatWasToldInAnotherTermWouldEndKeysEarly) {
  ClusterClock clock;
  clock.hear(Term(4), ElapsedMs(700), 0s);
  EXPECT_EQ(clock.measure(Term(5), ElapsedMs(500), 0s), ElapsedMs(500));
  clock.hear(Term(8), ElapsedMs(900), 0s);
  EXPECT_EQ(clock.measure(Term(7), ElapsedMs(600), 0s), ElapsedMs(600));
}

TEST(ClusterClock, ATimeFromAnOlderTermIsIgnoredUnlessThatTermIsUsedAgain) {
  ClusterClock clock;
  clock.hear(Term(5), ElapsedMs(500), 0s);
  clock.hear(Term(4), ElapsedMs(700), 0s);
  EXPECT_EQ(clock.told(), ElapsedMs(500));
  clock.forget_terms_after(Term(3));
  clock.hear(Term(4), ElapsedMs(400), 0s);
  EXPECT_EQ(clock.told(), ElapsedMs(400));
}

TEST(ClusterClock, AFreezeBetweenTwoReadingsIsNoSuspend) {
  Suspends suspends;
  const auto look = [&](Duration before, Duration raw, Duration after) {
    return suspends.look(Instant(before), raw, Instant(after));
  };
  EXPECT_EQ(look(100s, 0s, 100s), 0s);
  EXPECT_EQ(look(101s, 61s, 161s), 0s);
  EXPECT_EQ(look(162s, 62s, 222s), 0s);
  EXPECT_EQ(look(223s, 123s, 223s), 0s);
  EXPECT_EQ(look(284s, 124s, 284s), 60s);
  EXPECT_EQ(look(285s, 125s, 285s), 0s);
  EXPECT_EQ(suspends.total(), 60s);
}

}  // namespace
}  // namespace ram::node
