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

TEST(ClusterClock, CountsOnFromTheHighestStamp) {
  ClusterClock clock;
  clock.lead(Term(2), Term(1), ElapsedMs(500), 10s);
  EXPECT_TRUE(clock.leads_in(Term(2)));
  EXPECT_FALSE(clock.leads_in(Term(3)));
  EXPECT_EQ(clock.now(10s, 1h), ElapsedMs(500));
  EXPECT_EQ(clock.now(10s + 1'999us, 1h), ElapsedMs(501)) << "never ahead";
  EXPECT_EQ(clock.now(9s, 1h), ElapsedMs(501)) << "never back";
}

// No client could renew a TTL during the pause.
TEST(ClusterClock, DoesNotCountTimeInWhichThisNodeDidNotRun) {
  ClusterClock clock;
  clock.lead(Term(2), Term(1), ElapsedMs(500), 10s);
  EXPECT_EQ(clock.now(10'900ms, 1s), ElapsedMs(1400));
  EXPECT_EQ(clock.now(20'900ms, 1s), ElapsedMs(2400));
  EXPECT_EQ(clock.now(21'000ms, 1s), ElapsedMs(2500));
}

TEST(ClusterClock, GoesOnFromWhatWasToldInTheTermOfTheLastEntry) {
  ClusterClock clock;
  clock.hear(Term(4), ElapsedMs(700));
  clock.hear(Term(4), ElapsedMs(650));  // arrives out of order
  clock.lead(Term(5), Term(4), ElapsedMs(500), 0s);
  EXPECT_EQ(clock.now(0s, 1h), ElapsedMs(700));
}

// The clock of the leader of term 4 was ahead of that of term 5, which started TTLs by its own
// time.
TEST(ClusterClock, WhatWasToldInAnotherTermWouldEndKeysEarly) {
  ClusterClock clock;
  clock.hear(Term(4), ElapsedMs(700));
  clock.lead(Term(6), Term(5), ElapsedMs(500), 0s);
  EXPECT_EQ(clock.now(0s, 1h), ElapsedMs(500));
  clock.hear(Term(8), ElapsedMs(900));
  clock.lead(Term(9), Term(7), ElapsedMs(600), 0s);
  EXPECT_EQ(clock.now(0s, 1h), ElapsedMs(600));
}

TEST(ClusterClock, ATimeFromAnOlderTermIsIgnored) {
  ClusterClock clock;
  clock.hear(Term(5), ElapsedMs(500));
  clock.hear(Term(4), ElapsedMs(700));
  EXPECT_EQ(clock.told(), ElapsedMs(500));
}

}  // namespace
}  // namespace ram::node
