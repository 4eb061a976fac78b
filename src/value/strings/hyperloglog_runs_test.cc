#include "value/strings/hyperloglog_runs.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "value/arguments.h"
#include "value/operation_table.h"
#include "value/testing/testing.h"

namespace ram::value::hll {
namespace {

// PFADD must store what encode() makes of the registers.
void expect_raised(std::string& value, Registers& registers, Update update) {
  std::string updates;
  append_update(update, updates);
  testing::Place place;
  place.cell = Cell(value);
  EXPECT_EQ(place.run(row_of(kRaiseRegisters).run,
                      ArgumentWriter().add(updates).in({.kind = kRaiseRegisters})),
            registers[update.index] < update.value ? "#1" : "#0");
  registers[update.index] = std::max(registers[update.index], update.value);
  value = std::string(place.cell.value());
  EXPECT_EQ(value, encode(registers, /*dense=*/false));
}

TEST(HyperLogLogRuns, AnEditGivesTheBytesOfAFullEncoding) {
  Random random(1);
  // Around both ends, where narrow ranges make runs of equal values.
  for (const size_t width : {8U, 30U, 30U, 300U}) {
    Registers registers{};
    std::string value = encode(registers, /*dense=*/false);
    for (uint64_t step = 0; step < 150 && !HasFailure(); ++step) {
      const size_t index = (kRegisters - width / 2 + random.below(width)) % kRegisters;
      expect_raised(value, registers,
                    {static_cast<uint16_t>(index), static_cast<uint8_t>(1 + step / 60)});
      EXPECT_TRUE(are_canonical(value.substr(16)));
    }
    expect_raised(value, registers, {5, 32});
    expect_raised(value, registers, {5, 33});
    EXPECT_TRUE(is_dense(value));
  }
}

TEST(HyperLogLogRuns, TooManyRunsBecomeDense) {
  Registers registers{};
  uint16_t index = 1;
  for (; index < 2'970; index += 2) registers[index] = 1;
  std::string value = encode(registers, /*dense=*/false);
  EXPECT_FALSE(is_dense(value));
  for (; index < 3'000; index += 2) expect_raised(value, registers, {index, 1});
  EXPECT_TRUE(is_dense(value));
}

TEST(HyperLogLogRuns, OtherSplitsAreEncodedAgain) {
  for (const char* const runs : {"00 7ffe", "80 80 7ffd", "403f 80 7fbe"}) {
    std::string value = encode({}, /*dense=*/false).substr(0, 16) + testing::from_hex(runs);
    Registers registers{};
    ASSERT_EQ(merge_into(registers, value), Damage::kNone);
    expect_raised(value, registers, {9'000, 2});
    EXPECT_FALSE(are_canonical(testing::from_hex(runs)));
  }
  for (const char* const damaged : {"", "7f", "7ffe", "7fff 80"}) {
    EXPECT_FALSE(are_canonical(testing::from_hex(damaged)));
  }
}

}  // namespace
}  // namespace ram::value::hll
