// What counts towards a transaction's work limit.
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "machine/testing/testing.h"
#include "value/arguments.h"
#include "value/collections/list.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/patch.h"

namespace ram::machine {
namespace {
namespace work_limits_test {

using testing::Transaction;
using value::ArgumentWriter;
using value::Outcome;

Outcome outcome_of(const Transaction& setup, const Transaction& transaction) {
  constexpr NodeId kOrigin{7};
  store::Store store(/*hash_seed=*/1);
  Machine machine(store, Parameters());
  const std::string record =
      testing::record_of(kOrigin, 1, 0, {setup.bytes(), transaction.bytes()}, 1, 1);
  EXPECT_TRUE(machine.apply(machine.applied().next(), record, nullptr, NodeId()));
  return machine.sessions().find(kOrigin)->reply(Sequence(2))->outcome;
}

// The edits start by using up all but 1 MiB of the limit, so that the rest can be short.
class WorkLimits : public ::testing::Test {
 protected:
  WorkLimits() {
    setup_.put("ballast", std::string(size_t{1} << 20, 'b'));
    for (int i = 0; i < 31; ++i) edits_.get("ballast");
  }

  Transaction setup_;
  Transaction edits_;
};

TEST_F(WorkLimits, ADenseHyperLogLogCountsOnce) {
  setup_.put("p", value::hll::encode({}, /*dense=*/true));
  for (uint16_t i = 0; i < 5'000; ++i) {
    std::string update;
    value::hll::append_update({.index = i, .value = 1}, update);
    edits_.step().operation(ArgumentWriter().add(update).in(
        {.kind = value::kRaiseRegisters, .table = "t", .key = "p"}));
  }
  EXPECT_EQ(outcome_of(setup_, edits_), Outcome::kApplied);
}

TEST_F(WorkLimits, AnEighthOfAShortValueCountsForAnEdit) {
  const std::string text(12'000, 'v');
  for (int i = 0; i < 300; ++i) {
    const std::string patched = "p" + std::to_string(i);
    const std::string appended = "a" + std::to_string(i);
    setup_.put(patched, text).put(appended, text);
    edits_.append(appended, "x")
        .operation(
            ArgumentWriter().add("x").in({.kind = value::kPatch, .table = "t", .key = patched}));
  }
  EXPECT_EQ(outcome_of(setup_, edits_), Outcome::kApplied);
  for (int i = 0; i < 100; ++i) {
    setup_.put(std::to_string(i), text);
    edits_.append(std::to_string(i), "x");
  }
  EXPECT_EQ(outcome_of(setup_, edits_), Outcome::kTooLarge);
}

TEST_F(WorkLimits, AnAnsweredElementDoesNotCountTwice) {
  constexpr int kCount = 8'000;
  ArgumentWriter elements;
  for (int i = 0; i < kCount; ++i) elements.add("an element of the list");
  setup_.operation(elements.in({.kind = value::kListPush, .table = "t", .key = "l"}));
  edits_.operation({.kind = value::kListPop, .table = "t", .key = "l", .delta = kCount});
  EXPECT_EQ(outcome_of(setup_, edits_), Outcome::kApplied);
}

}  // namespace work_limits_test
}  // namespace
}  // namespace ram::machine
