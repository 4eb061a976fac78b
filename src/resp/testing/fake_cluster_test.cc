#include "resp/testing/fake_cluster.h"

#include <gtest/gtest.h>

#include <string>

#include "value/testing/testing.h"

namespace ram {
namespace {

using std::chrono::milliseconds;
using value::testing::Transaction;

TEST(FakeCluster, KeysStayUntilTheyAreDueAndRemoved) {
  FakeCluster cluster;
  // More keys than one removal can name.
  constexpr size_t kKeys = 2'500;
  Transaction puts;
  for (size_t i = 0; i < kKeys; ++i) puts.put_for("k" + std::to_string(i), "v", 100);
  ASSERT_TRUE(cluster.apply(puts.put("stays", "v").put_for("later", "v", 101).bytes()).ok());

  cluster.pass(milliseconds(99));
  EXPECT_EQ(cluster.remove_due(), 0U);
  cluster.pass(milliseconds(1));
  EXPECT_EQ(cluster.size("t"), kKeys + 2);
  EXPECT_EQ(cluster.remove_due(), kKeys);
  EXPECT_EQ(cluster.size("t"), 2U);
  cluster.pass(milliseconds(1'000));
  EXPECT_EQ(cluster.remove_due(), 1U);
  EXPECT_EQ(cluster.size("t"), 1U);
}

}  // namespace
}  // namespace ram
