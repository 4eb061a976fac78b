#include "lease/kernel.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "base/random.h"

namespace ram::lease {
namespace {

constexpr const char* kBootId = "0c5c8b13-6fe8-4b69-8c3d-b94aa961dc2c";

TEST(Kernel, HasItsOwnIdsAndAlmostNoOthers) {
  const Kernel here(kBootId);
  const Kernel there("0c5c8b13-6fe8-4b69-8c3d-b94aa961dc2d");
  Random random(1);
  int mistakes = 0;
  for (int draw = 0; draw < 65'536; ++draw) {
    const uint64_t bits = random.next();
    ASSERT_TRUE(here.has(here.draw_id(bits)));
    ASSERT_EQ(here.draw_id(bits).value >> 16U, bits >> 16U);
    mistakes += (here.has(there.draw_id(bits)) ? 1 : 0) + (here.has(NodeId(bits)) ? 1 : 0);
  }
  EXPECT_LE(mistakes, 10);  // two are expected
}

TEST(Kernel, AnUnknownOneHasNoId) {
  for (const Kernel unknown : {Kernel(), Kernel("")}) {
    EXPECT_FALSE(unknown.has(unknown.draw_id(0x1234'5678'9abc'def0)));
  }
}

// Members of different versions test each other's ids.
TEST(Kernel, TheChecksumNeverChanges) {
  EXPECT_EQ(Kernel(kBootId).draw_id(0x1234'5678'9abc'def0).value, 0x1234'5678'9abc'93ceU);
}

}  // namespace
}  // namespace ram::lease
