#include "value/strings/hyperloglog_cache.h"

#include <gtest/gtest.h>

namespace ram::value::hll {
namespace {

TEST(HyperLogLogCache, CountsAgainOnlyAfterAChange) {
  for (const bool dense : {false, true}) {
    CountCache cache(1);
    Registers registers{};
    for (size_t elements = 1; elements <= 10; ++elements) {
      registers[kRegisters - elements] = 1;
      const std::string value = encode(registers, dense);
      for (const bool is_repeated : {false, true}) {
        const CountCache::Count counted = cache.count_of(value);
        EXPECT_EQ(counted.elements, elements);
        EXPECT_EQ(counted.was_cached, is_repeated);
      }
    }
  }
}

TEST(HyperLogLogCache, CountsAUnionAgainOnlyAfterAChange) {
  CountCache cache(1);
  Registers merged{};
  for (size_t elements = 1; elements <= 10; ++elements) {
    merged[kRegisters - elements] = 1;
    for (const bool is_repeated : {false, true}) {
      const CountCache::Count counted = cache.count_of_union(merged);
      EXPECT_EQ(counted.elements, elements);
      EXPECT_EQ(counted.was_cached, is_repeated);
    }
  }
}

TEST(HyperLogLogCache, RefusesAValueWithTheBytesOfAKnownUnion) {
  CountCache cache;
  EXPECT_EQ(cache.count_of_union({}).elements, 0U);
  EXPECT_EQ(cache.count_of(std::string(kRegisters, '\0')).damage, Damage::kHeader);
}

TEST(HyperLogLogCache, ReportsDamageEveryTime) {
  CountCache cache;
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(cache.count_of("").damage, Damage::kHeader);
    EXPECT_EQ(cache.count_of(encode({}, /*dense=*/false) + "x").damage, Damage::kRuns);
  }
}

}  // namespace
}  // namespace ram::value::hll
