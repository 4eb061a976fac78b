#include "value/strings/string.h"

#include <string>

#include <gtest/gtest.h>

#include "base/limits.h"
#include "value/keys/key.h"
#include "value/testing/testing.h"

namespace ram::value {
namespace {

using testing::Place;

TEST(String, PutAndExchangeSet) {
  Place place;
  EXPECT_EQ(place.run(string::exchange, {.value = "a"}), "-");
  EXPECT_EQ(place.run(string::put, {.value = "b"}), "-");
  EXPECT_EQ(place.run(string::exchange, {.value = "c"}), "=b");
  EXPECT_EQ(place.run(string::get), "=c");
}

TEST(String, TakeAndEraseLeaveNothing) {
  Place place;
  EXPECT_EQ(place.run(string::take), "-");
  EXPECT_EQ(place.run(key::erase), "#0");
  place.cell = Cell("a");
  EXPECT_EQ(place.run(string::take), "=a");
  EXPECT_FALSE(place.cell.exists());
  place.cell = Cell("a");
  EXPECT_EQ(place.run(key::erase), "#1");
  EXPECT_EQ(place.run(string::get), "-");
}

TEST(String, AddCountsFromWhatIsThere) {
  Place place;
  EXPECT_EQ(place.run(string::add, {.delta = -3}), "#-3");
  EXPECT_EQ(place.run(string::add, {.delta = 5}), "#2");
  EXPECT_EQ(place.run(string::append, {.value = "0"}), "#2");
  EXPECT_EQ(place.run(string::add, {.delta = 1}), "#21");
  EXPECT_EQ(place.run(string::get), "=21");
}

TEST(String, WhatFailsLeavesTheCellAsItWas) {
  Place place;
  place.cell = Cell("x");
  EXPECT_EQ(place.run(string::add, {.delta = 1}), "failed");
  const std::string long_value(kValueBytesMax, 'v');
  EXPECT_EQ(place.run(string::append, {.value = long_value}), "failed");
  EXPECT_EQ(place.cell.value(), "x");
  EXPECT_FALSE(place.cell.is_touched());
  place.cell = Cell("9223372036854775807");
  EXPECT_EQ(place.run(string::add, {.delta = 1}), "failed");
  EXPECT_EQ(place.cell.value(), "9223372036854775807");
}

TEST(Cell, ACopyStaysGoodWhateverBecomesOfTheCell) {
  Work work;
  Cell cell("a");
  cell.append("b", work);
  const Cell before = cell;
  cell.append(std::string(1000, 'c'), work);
  EXPECT_EQ(before.value(), "ab");
  cell = before;
  cell.append("d", work);
  EXPECT_EQ(cell.value(), "abd");
}

TEST(Cell, WorkIsWhatWasCopied) {
  Work work;
  Cell cell("abc");
  cell.append("de", work);
  EXPECT_EQ(work.bytes(), 5u);
  cell.append("f", work);
  EXPECT_EQ(work.bytes(), 6u);
  cell.change(int64_t{123});
  cell.append("4", work);
  EXPECT_EQ(work.bytes(), 7u);
  work.reset();
  EXPECT_EQ(work.bytes(), 0u);
}

}  // namespace
}  // namespace ram::value
