#include "node/report/memory_pressure.h"

#include <gtest/gtest.h>

namespace ram::node {
namespace {

TEST(MemoryPressure, TheLastPercentIsFullUnlessKeysAreEvicted) {
  MemoryPressure pressure;
  const auto full = [&](size_t bytes, bool evicts) {
    pressure.update(Instant(), {bytes, 1000}, evicts, 0);
    return pressure.full();
  };
  EXPECT_FALSE(full(989, false));
  EXPECT_TRUE(full(990, false));
  EXPECT_FALSE(full(1000, true));
}

TEST(MemoryPressure, ARefusalCountsUntilTheDataOrTheLimitChanges) {
  for (const auto next : {MemoryPressure::Usage{880, 1000}, {920, 1000}, {900, 2000}}) {
    MemoryPressure pressure;
    pressure.update(Instant(), {900, 1000}, false, 1);
    pressure.update(Instant(std::chrono::hours(1)), {895, 1000}, false, 1);
    EXPECT_TRUE(pressure.full());
    pressure.update(Instant(std::chrono::hours(1)), next, false, 1);
    EXPECT_FALSE(pressure.full());
  }
}

TEST(MemoryPressure, InACacheARefusalCountsForAMinute) {
  MemoryPressure pressure;
  pressure.update(Instant(), {1000, 1000}, true, 1);
  pressure.update(Instant(std::chrono::seconds(59)), {1000, 1000}, true, 1);
  EXPECT_TRUE(pressure.full());
  pressure.update(Instant(std::chrono::seconds(60)), {1000, 1000}, true, 1);
  EXPECT_FALSE(pressure.full());
}

TEST(MemoryPressure, AWriteLargerThanHalfTheLimitProvesNothing) {
  MemoryPressure pressure;
  pressure.update(Instant(), {100, 1000}, false, 1);
  EXPECT_FALSE(pressure.full());
}

}  // namespace
}  // namespace ram::node
