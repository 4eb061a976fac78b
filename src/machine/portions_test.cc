// Portions: transactions that carry the writes of several callers.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/limits.h"
#include "base/random.h"
#include "machine/testing/testing.h"
#include "value/strings/paged_string.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {

using testing::Changed;
using testing::Node;
using testing::Transaction;
using value::Step;

TEST(MachinePortions, EachHasARevisionAndIsTold) {
  Node node;
  EXPECT_EQ(node.run(Transaction()
                         .if_absent("lock")
                         .put("lock", "one")
                         .step(Step::kPortion)
                         .erase("lock")
                         .step(Step::kPortion)
                         .put("lock", "half")
                         .put("lock", "other")),
            "r3 - #1 - -");
  const std::vector<Changed> told{
      {1, "t", "lock", "one"}, {2, "t", "lock", std::nullopt}, {3, "t", "lock", "other"}};
  EXPECT_EQ(node.changes(), told);
}

TEST(MachinePortions, AMachineCanStopAtTheRevisionOfAnyOfThem) {
  const auto put = [](int number) {
    return Transaction().put("k", std::to_string(number)).bytes();
  };
  const std::string shared = Transaction()
                                 .put("k", "2")
                                 .step(Step::kPortion)
                                 .put("k", "3")
                                 .step(Step::kPortion)
                                 .put("k", "4")
                                 .bytes();
  for (uint64_t last = 1; last <= 5; ++last) {
    Node node;
    node.machine().stop_at(Revision(last));
    ASSERT_TRUE(node.machine().apply(
        node.machine().applied().next(),
        testing::record_of(NodeId(7), 1, 0, {put(1), shared, put(5)}, 1, 1), nullptr, NodeId()));
    EXPECT_EQ(node.machine().revision(), Revision(last));
    EXPECT_EQ(node.value("k"), std::to_string(last));
  }
}

TEST(MachinePortions, AKeyThatCameAndWentHasChanged) {
  Node node;
  node.run(Transaction().put("k", "v").step(Step::kPortion).erase("k"));
  EXPECT_EQ(node.run(Transaction().condition(
                {.kind = value::ConditionKind::kUnchanged, .table = "t", .key = "k"})),
            "condition failed");
}

TEST(MachinePortions, AllTakeEffectOrNone) {
  Node node;
  EXPECT_EQ(node.run(Transaction().put("a", "x").step(Step::kPortion).add("a", 1)), "not a number");
  EXPECT_EQ(node.run(Transaction().if_present("b").put("a", "1").step(Step::kPortion).put("b", "")),
            "condition failed");
  EXPECT_TRUE(node.changes().empty());
}

TEST(MachinePortions, PayForTheVersionsThatTheyLeave) {
  Node node;
  node.run(Transaction().put("k", std::string(kValueBytesMax / 2, 'v')));
  const auto renewals = [](Step step) {
    Transaction all;
    for (int i = 0; i < 100; ++i) all.step(step).end_in("k", 9'000);
    return all;
  };
  EXPECT_EQ(node.run(renewals(Step::kPortion)), "too large");
  EXPECT_EQ(node.run(renewals(Step::kAll)).substr(0, 3), "r2 ");
}

// The string leaves its buffer when it becomes paged, and the next key takes that buffer.
TEST(MachinePortions, EachReportsItsOwnValueThoughALaterOneMakesTheStringPaged) {
  Node node;
  node.run(Transaction().put("other", ""));
  node.changes().clear();
  const std::string tail(value::kContiguousBytesMax, 'x');
  node.run(Transaction()
               .append("log", "first")
               .step(Step::kPortion)
               .append("log", tail)
               .step(Step::kPortion)
               .append("other", "secret"));
  ASSERT_EQ(node.changes().size(), 3U);
  EXPECT_EQ(node.changes()[0].value, "first");
  EXPECT_EQ(node.changes()[1].value, "first" + tail);
  EXPECT_EQ(node.changes()[2].value, "secret");
}

// Adds the same random edit to both transactions.
void add_any_edit(Random& random, Transaction& one, Transaction& other) {
  const std::string table(1, static_cast<char>('s' + random.below(2)));
  const std::string key(1, static_cast<char>('a' + random.below(3)));
  const uint64_t kind = random.below(7);
  for (Transaction* const transaction : {&one, &other}) {
    transaction->in(table);
    if (kind == 0) transaction->put(key, "v");
    if (kind == 1) transaction->put_for(key, "w", 1'000);
    if (kind == 2) transaction->append(key, "+");
    if (kind == 3) transaction->end_in(key, 2'000);
    if (kind == 4 || kind == 5) transaction->erase(key);
    if (kind == 6) key == "a" ? transaction->clear_all() : transaction->clear();
  }
}

TEST(MachinePortions, DoWhatTransactionsOfTheirOwnWould) {
  Random random(1);
  Node together;
  Node apart;
  for (int round = 0; round < 2'000; ++round) {
    Transaction all;
    for (uint64_t portions = 1 + random.below(4); portions > 0; --portions) {
      Transaction one;
      all.step(Step::kPortion);
      for (uint64_t edits = 1 + random.below(3); edits > 0; --edits) add_any_edit(random, one, all);
      apart.run(one, 10);
    }
    together.run(all, 10);
    ASSERT_EQ(together.changes(), apart.changes()) << round;
    ASSERT_EQ(together.machine().tables().digest(), apart.machine().tables().digest()) << round;
    ASSERT_EQ(together.machine().tables().marks_digest(), apart.machine().tables().marks_digest());
    together.changes().clear();
    apart.changes().clear();
  }
}

}  // namespace
}  // namespace ram::machine
