#include "store/time_estimate.h"

#include <gtest/gtest.h>

namespace ram::store {
namespace {

using namespace std::chrono_literals;

class TimeEstimates : public ::testing::Test, public Clock {
 protected:
  TimeEstimates() { estimate.run_by(*this, 100ms); }
  Instant now() const override { return local; }
  WallMs wall() const override { return {}; }
  int64_t after(Duration span) {
    local += span;
    return static_cast<int64_t>(estimate.now());
  }

  Instant local{1h};
  TimeEstimate estimate;
};

TEST_F(TimeEstimates, CountOnForOneWindow) {
  EXPECT_EQ(after(1s), 0);
  estimate.set(ElapsedMs(1'000));
  EXPECT_EQ(after(0ms), 1'000);
  EXPECT_EQ(after(30ms), 1'030);
  EXPECT_EQ(after(1min), 1'100);
  EXPECT_TRUE(estimate.can_reach(ElapsedMs(1'100)));
  EXPECT_FALSE(estimate.can_reach(ElapsedMs(1'101)));
}

TEST_F(TimeEstimates, DoNotGoBackForADelayedValue) {
  estimate.set(ElapsedMs(1'000));
  EXPECT_EQ(after(50ms), 1'050);
  estimate.set(ElapsedMs(1'030));
  EXPECT_EQ(after(10ms), 1'060);
  EXPECT_EQ(after(50ms), 1'110);
  estimate.set(ElapsedMs(1'090));
  EXPECT_EQ(after(10ms), 1'110);
  EXPECT_EQ(after(20ms), 1'120);
}

TEST_F(TimeEstimates, DoNotCountAnOutage) {
  estimate.set(ElapsedMs(1'000));
  after(10s);
  estimate.set(ElapsedMs(1'010));
  EXPECT_EQ(after(5ms), 1'015);
  estimate.set(ElapsedMs(7));  // another cluster
  EXPECT_EQ(after(5ms), 12);
}

}  // namespace
}  // namespace ram::store
