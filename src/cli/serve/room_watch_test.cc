#include "cli/serve/room_watch.h"

#include <gtest/gtest.h>

namespace ram::cli {
namespace {

TEST(RoomWatch, ShrinksAtOnceAndGrowsAtTheSecondReading) {
  RoomWatch room(100);
  EXPECT_FALSE(room.on_reading(100));
  EXPECT_TRUE(room.on_reading(50));
  EXPECT_EQ(room.bytes().load(), 50U);
  EXPECT_FALSE(room.on_reading(200));
  EXPECT_TRUE(room.on_reading(200));
  EXPECT_EQ(room.bytes().load(), 200U);
}

TEST(RoomWatch, IgnoresOneReadingThatMissesTheLimit) {
  RoomWatch room(100);
  EXPECT_FALSE(room.on_reading(1'000));
  EXPECT_FALSE(room.on_reading(100));
  EXPECT_EQ(room.bytes().load(), 100U);
}

}  // namespace
}  // namespace ram::cli
