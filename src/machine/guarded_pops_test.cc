// Pops that carry their own guard (value/collections/guarded_pop.h).
#include <string>

#include <gtest/gtest.h>

#include "machine/testing/level_two_log.h"
#include "machine/testing/testing.h"
#include "value/collections/guarded_pop.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"

namespace ram::machine {
namespace {
namespace guarded_pops_test {

using testing::Call;
using testing::calls;

// `fill` adds three elements to the key "k".
void check_guard(const Call& fill, value::OperationKind kind) {
  const std::string failed = "condition failed";
  const Call pop{.kind = kind, .key = "k", .delta = 1, .second = value::kPopIsGuarded};
  testing::Node node;
  EXPECT_EQ(node.run(calls({pop}), 1), failed);

  node.run(calls({fill}), 1);
  EXPECT_EQ(node.run(calls({pop, pop, pop, pop}), 1), failed);
  EXPECT_EQ(node.run(calls({pop}, testing::Transaction().end_in("k", 9'000)), 1), failed);
  EXPECT_TRUE(node.value("k").has_value());
  EXPECT_NE(node.run(calls({pop, pop, pop}), 1), failed);
  EXPECT_FALSE(node.value("k").has_value());
}

TEST(GuardedPops, OfAListFailWithoutAKeyOrWithATtl) {
  check_guard({value::kListPush, "k", {"a", "b", "c"}}, value::kListPop);
}

TEST(GuardedPops, OfASortedSetFailWithoutAKeyOrWithATtl) {
  const std::string score = testing::score(1);
  check_guard({value::kSortedSetAdd, "k", {score, "a", score, "b", score, "c"}},
              value::kSortedSetPop);
}

}  // namespace guarded_pops_test
}  // namespace
}  // namespace ram::machine
