#include "machine/no_op_check.h"

#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "base/users_table.h"
#include "machine/testing/level_two_log.h"
#include "machine/testing/testing.h"
#include "value/collections/guarded_pop.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"

namespace ram::machine {
namespace {
namespace no_op_check_test {

using testing::Call;
using testing::calls;
using testing::Transaction;

class NoOps : public ::testing::Test {
 protected:
  void SetUp() override {
    node_.run(calls({{value::kListPush, "list", {"a"}}}, Transaction().put("string", "v")), 1);
  }

  std::string checked(const Transaction& transaction, ElapsedMs horizon = {}) {
    const std::optional<value::Reply> reply =
        NoOpCheck(node_.store(), node_.machine().served(), horizon).reply_to(transaction.bytes());
    return reply ? testing::text_of(*reply) : "commit";
  }
  void expect_no_op(const Transaction& transaction) {
    const Revision before = node_.machine().revision();
    const std::string reply = checked(transaction);
    EXPECT_EQ(reply, node_.run(transaction, 1));
    EXPECT_EQ(node_.machine().revision(), before);
  }

  testing::Node node_;
};

TEST_F(NoOps, GetTheRepliesOfACommit) {
  expect_no_op(Transaction().erase("absent").erase("other"));
  expect_no_op(Transaction().if_absent("string").put("string", "w"));
  expect_no_op(Transaction().if_present("absent").put("absent", "w"));
  const Call pop{.kind = value::kListPop, .key = "absent", .delta = 1};
  expect_no_op(calls({pop}));
  expect_no_op(calls({pop, {.kind = value::kListPushHand, .key = "list"}}));
  expect_no_op(calls({{.kind = value::kSortedSetPop, .key = "absent", .delta = 1}}));
  expect_no_op(calls(
      {{.kind = value::kListPop, .key = "absent", .delta = 1, .second = value::kPopIsGuarded}}));
}

TEST_F(NoOps, MayDependOnAnUnchangedUser) {
  const auto of_user = [] { return Transaction().in(std::string(kUsersTable)); };
  expect_no_op(of_user().if_absent("bob").in("t").erase("absent"));
  node_.run(of_user().put("bob", "rules"), 1);
  const uint64_t revision = node_.machine().revision().value;
  expect_no_op(of_user().if_revision("bob", revision).in("t").erase("absent"));
  EXPECT_EQ(checked(of_user().if_revision("bob", revision - 1).in("t").erase("absent")), "commit");
  EXPECT_EQ(checked(of_user().if_absent("bob").in("t").erase("absent")), "commit");
}

TEST_F(NoOps, AChangeOrAnotherKindNeedsACommit) {
  EXPECT_EQ(checked(Transaction().erase("absent").erase("string")), "commit");
  EXPECT_EQ(checked(Transaction().if_absent("absent").put("absent", "w")), "commit");
  for (const char* key : {"list", "string"}) {
    EXPECT_EQ(checked(calls({{.kind = value::kListPop, .key = key, .delta = 1}})), "commit");
  }
}

TEST_F(NoOps, ATransactionWithoutAWriteIsSentForItsPlaceInTheLog) {
  EXPECT_EQ(checked(Transaction()), "commit");
  EXPECT_EQ(checked(Transaction().get("absent")), "commit");
}

TEST_F(NoOps, WhatDependsOnTheTimeNeedsACommit) {
  EXPECT_EQ(checked(Transaction().end_in("absent", 100)), "commit");
  node_.run(Transaction().end_in("string", 100), 1);
  const Transaction lock = Transaction().if_absent("string").put("string", "w");
  EXPECT_EQ(checked(lock, ElapsedMs(50)), "condition failed");
  EXPECT_EQ(checked(lock, ElapsedMs(150)), "commit");
}

TEST_F(NoOps, AKeyOfAnotherShardNeedsACommit) {
  NoOpCheck check(node_.store(), ServedSlots{{0, 8'192}, ShardState::kServing}, ElapsedMs());
  EXPECT_TRUE(check.reply_to(Transaction().erase("bar").bytes()).has_value());   // slot 5061
  EXPECT_FALSE(check.reply_to(Transaction().erase("foo").bytes()).has_value());  // slot 12182
}

}  // namespace no_op_check_test
}  // namespace
}  // namespace ram::machine
