// Expiry, owners, steps, the order of keys, and raising the level.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "machine/testing/testing.h"
#include "value/tables/owned_rows.h"

namespace ram::machine {
namespace {
namespace ends_test {

using testing::Node;
using testing::record_of;
using testing::Transaction;
using Does = value::OperationKind;

constexpr NodeId kMine{7};

Transaction expire(std::string_view key) {
  return Transaction().with(Does::kExpire, key);
}

// A large value caches its hash, which must match the current bytes.
TEST(MachineEnds, OfLargeValuesCountInTheDigest) {
  Node node;
  const std::string one(100'000, '1');
  const std::string other(100'000, '2');
  const auto run = [&](const Transaction& transaction) {
    std::string answer = node.run(transaction, 10);
    EXPECT_EQ(node.machine().digest(), node.recomputed_digest()) << answer;
    return answer;
  };
  run(Transaction().put("k", one));
  run(Transaction().end_in("k", 100));
  run(Transaction().end_in("k", 200));
  run(Transaction().with(Does::kDropEnd, "k"));
  run(Transaction().end_in("k", 300).put("l", other));
  run(Transaction().put_for("k", other, 100));
  EXPECT_EQ(node.value("k"), other);
  run(Transaction().append("k", "3").end_in("k", 50));
  EXPECT_EQ(node.value("k"), other + "3");
  run(Transaction().erase("k"));
  EXPECT_EQ(node.machine().tables().entries(), 1u);
}

// ---- tables ----

TEST(MachineTables, AnEmptiedTableIsNone) {
  Node node;
  node.run(Transaction().put("k", "v"), 1);
  const uint64_t digest = node.machine().tables().digest();
  node.run(Transaction().in("job").put("a", "1").put("b", "2"), 1);
  EXPECT_EQ(node.run(Transaction().in("job").erase("a").get("b"), 1), "r3 #1 =2");
  EXPECT_EQ(node.machine().tables().count(), 2u);
  node.run(Transaction().in("job").erase("b"), 1);
  EXPECT_EQ(node.machine().tables().count(), 1u);
  EXPECT_EQ(node.machine().tables().digest(), digest);
  // The other ways of emptying a table remove it too.
  node.run(Transaction().in("job").put("a", "1"), 1);
  node.run(Transaction().in("job").clear(), 1);
  EXPECT_EQ(node.machine().tables().count(), 1u);
  node.run(Transaction().in("job").put_for("a", "1", 10), 1);
  EXPECT_EQ(node.run(Transaction().in("job").with(Does::kExpire, "a"), 12), "r8 #1");
  EXPECT_EQ(node.machine().tables().count(), 1u);
  node.run(Transaction().clear_all().in("job").put("a", "1"), 12);
  EXPECT_EQ(node.machine().tables().count(), 1u);
  EXPECT_EQ(node.value("job", "a"), "1");
  EXPECT_EQ(node.machine().digest(), node.recomputed_digest());
}

TEST(MachineTables, NewNamesAreTakenForEver) {
  Node node;
  for (size_t i = 0; i < kTablesMax + 100; ++i) {
    const std::string name = "job-" + std::to_string(i);
    ASSERT_EQ(node.run(Transaction().in(name).put("a", "1"), 1)[0], 'r') << i;
    node.run(Transaction().in(name).erase("a"), 1);
  }
  EXPECT_EQ(node.machine().tables().count(), 0u);
}

// ---- expiry ----

TEST(MachineEnds, AKeyIsThereUntilItsRemovalIsApplied) {
  Node node;
  EXPECT_EQ(node.run(Transaction().put_for("k", "v", 100), 1000), "r1 -");
  EXPECT_EQ(node.run(Transaction().get("k").with(Does::kTimeLeft, "k"), 5000), "r0 =v #1");
  EXPECT_EQ(node.run(expire("k"), 5000), "r2 #1");
  EXPECT_EQ(node.value("k"), std::nullopt);
  EXPECT_EQ(node.machine().expired_keys(), 1u);
  EXPECT_EQ(node.run(expire("k"), 5000), "r0 #0");
  EXPECT_EQ(node.machine().expired_keys(), 1u);
}

TEST(MachineEnds, ARemovalLeavesWhatWasRenewedMeanwhile) {
  Node node;
  node.run(Transaction().put_for("k", "v", 100).put_for("l", "v", 100), 1000);
  node.run(Transaction().end_in("k", 100).put("l", "w"), 1099);
  EXPECT_EQ(node.run(expire("k").with(Does::kExpire, "l"), 1101), "r0 #0 #0");
  EXPECT_EQ(node.run(expire("k"), 1200), "r3 #1");
}

TEST(MachineEnds, ARemovalGoesByItsOwnStamp) {
  Node node;
  node.run(Transaction().put_for("k", "v", 100), 1000);
  node.run(Transaction(), 2000);
  EXPECT_EQ(node.machine().elapsed(), ElapsedMs(2000));
  // A record from a leader that has not seen the later timestamp of another leader.
  EXPECT_EQ(node.run(expire("k"), 1100), "r0 #0");
  EXPECT_EQ(node.machine().elapsed(), ElapsedMs(2000));
  EXPECT_EQ(node.run(expire("k"), 1101), "r2 #1");
}

TEST(MachineEnds, ANewEndIsReckonedFromTheHighestStamp) {
  Node node;
  node.run(Transaction(), 2000);
  node.run(Transaction().put_for("k", "v", 100), 1000);
  EXPECT_EQ(node.run(expire("k"), 2100), "r0 #0");
  EXPECT_EQ(node.run(expire("k"), 2101), "r2 #1");
}

TEST(MachineEnds, RecordsOfLevelZeroHaveNoClusterTime) {
  Node node;
  node.run(Transaction().put_for("k", "1", 100).put_for("l", "1", 100), 1000);
  EXPECT_TRUE(node.apply(record_of(
      kMine, 2, 1, {Transaction().add("k", 1).bytes(), Transaction().put("l", "2").bytes()}, 5)));
  EXPECT_EQ(node.run(Transaction().with(Does::kTimeLeft, "k").with(Does::kTimeLeft, "l"), 1001),
            "r0 #99 #-1");
}

TEST(MachineEnds, MoreTimeThanThereIsLeavesAllAsItWas) {
  Node node;
  node.run(Transaction().put("k", "v"), 1000);
  EXPECT_EQ(node.run(Transaction().put("k", "w").put_for("l", "v", INT64_MAX), 1000), "overflow");
  EXPECT_EQ(node.value("k"), "v");
}

// ---- owners ----

Transaction own(std::string_view key, uint64_t owner) {
  return Transaction().put(key, "v").operation(
      {.kind = Does::kOwn, .table = "t", .key = key, .owner = owner});
}

TEST(MachineOwners, ARowSaysWhoseAKeyIsAndIsAsOldAsTheKey) {
  Node node;
  const std::string rows = value::owned_table(kMine);
  const auto row = [&] { return node.value(rows, value::owned_row("t", "k")); };
  EXPECT_EQ(node.run(own("k", 300)), "r1 - #1");
  EXPECT_EQ(row(), value::owned_value(300));
  EXPECT_EQ(node.run(own("k", 5)), "r2 - #1");
  EXPECT_EQ(row(), value::owned_value(5));
  // Within one transaction, only the final state of each key counts.
  EXPECT_EQ(node.run(own("l", 5).put("l", "w").put("m", "").erase("m")), "r3 - #1 - - #1");
  EXPECT_EQ(node.value(rows, value::owned_row("t", "l")), std::nullopt);

  const auto remove = [](const std::string& table, std::string_view key, uint64_t revision) {
    return Transaction().in(table).operation({.kind = Does::kRemove,
                                              .why = value::Gone::kOwnerGone,
                                              .table = table,
                                              .key = key,
                                              .revision = Revision(revision)});
  };
  EXPECT_EQ(node.run(remove("t", "k", 1)), "r0 #0");
  EXPECT_EQ(node.run(remove("t", "k", 2)), "r4 #1");
  // Clients cannot clear the system table, and it is removed with its last row.
  node.run(Transaction().clear_all());
  EXPECT_EQ(row(), value::owned_value(5));
  EXPECT_EQ(node.run(remove(rows, value::owned_row("t", "k"), 2)), "r6 #1");
  EXPECT_EQ(node.machine().tables().count(), 0u);
  EXPECT_EQ(node.machine().digest(), node.recomputed_digest());
}

// ---- steps ----

TEST(MachineSteps, OneThatFailsAloneLeavesTheOthers) {
  Node node;
  node.run(Transaction().put("word", "x"));
  EXPECT_EQ(node.run(Transaction()
                         .step()
                         .put("a", "1")
                         .step()
                         .put("a", "2")
                         .get("a")
                         .add("word", 1)
                         .put("a", "3")
                         .step()
                         .get("a")
                         .append("a", "0")),
            "r2 - - - !not a number - =1 #2");
  EXPECT_EQ(node.value("a"), "10");
}

TEST(MachineSteps, HaveConditionsOfTheirOwn) {
  Node node;
  const Transaction set_once = Transaction()
                                   .step()
                                   .with(Does::kIfAbsent, "k")
                                   .put("k", "1")
                                   .step()
                                   .with(Does::kIfAbsent, "k")
                                   .put("k", "2");
  EXPECT_EQ(node.run(set_once), "r1 - - !condition failed -");
  EXPECT_EQ(node.run(set_once), "r0 !condition failed - !condition failed -");
  EXPECT_EQ(node.value("k"), "1");
}

TEST(MachineSteps, OneMayTakeAllWithIt) {
  Node node;
  EXPECT_EQ(
      node.run(
          Transaction().step().put("a", "1").step(value::Step::kAll).with(Does::kIfPresent, "b")),
      "condition failed");
  EXPECT_EQ(node.value("a"), std::nullopt);
  // A failure before the first step also fails the whole transaction.
  EXPECT_EQ(node.run(Transaction().with(Does::kIfPresent, "b").step().put("a", "1")),
            "condition failed");
  // So does a failed guard, which is checked first.
  EXPECT_EQ(node.run(Transaction().if_present("b").step().put("a", "1")), "condition failed");
}

TEST(MachineSteps, WhatWasClearedComesBack) {
  Node node;
  node.run(Transaction().put("a", "1").put("n", "x").in("u").put("b", "2"));
  EXPECT_EQ(node.run(Transaction()
                         .append("a", "0")
                         .step()
                         .clear()
                         .get("a")
                         .put("new", "")
                         .clear_all()
                         .put("a", "9")
                         .in("u")
                         .get("b")
                         .clear()
                         .append("b", "")
                         .add("b", 1)
                         .step()
                         .get("b")
                         .in("t")
                         .get("a")
                         .get("new")),
            "r2 #2 - - - - - - - - !not a number =2 =10 -");
  EXPECT_EQ(node.value("a"), "10");
  EXPECT_EQ(node.value("n"), "x");
  EXPECT_EQ(node.value("u", "b"), "2");
  EXPECT_EQ(node.value("new"), std::nullopt);
}

TEST(MachineSteps, LackOfRoomFailsAll) {
  Node node;
  const std::string large(kValueBytesMax, 'v');
  node.run(Transaction().put("large", large));
  EXPECT_EQ(node.run(Transaction().put("a", "1").step().get("large").get("large")), "too large");
  EXPECT_EQ(node.value("a"), std::nullopt);
  // The work of a failed step counts. Otherwise many failed steps could cause unbounded work.
  const auto fails = [](Transaction& transaction) -> Transaction& {
    return transaction.step().get("large").with(Does::kIfAbsent, "large");
  };
  Transaction twice;
  fails(fails(twice));
  EXPECT_EQ(node.run(twice), "too large");
}

// ---- the order of keys ----

TEST(MachineOrder, IsThatOfTheFirstRaiseAndOfAllWhoBeginLater) {
  Node node(/*hash_seed=*/7);
  node.run(Transaction().put("k", "v"));
  ASSERT_TRUE(node.apply(encode_raise(kMine, kLevelOfThis, 5)));
  const uint64_t digest = node.machine().digest();
  ASSERT_TRUE(node.apply(encode_raise(kMine, kLevelOfThis, 6)));
  EXPECT_EQ(node.machine().parameters().order, 5u);
  EXPECT_EQ(node.machine().digest(), digest);

  store::Store store(9);
  StateLoader loader(store);
  for (const std::string& piece : testing::pieces_of(*node.machine().freeze())) {
    const Status status = loader.add(piece);
    ASSERT_TRUE(status.ok()) << status.message();
  }
  const std::unique_ptr<Machine> machine = loader.take();
  EXPECT_EQ(store.hash_seed(), 5u);
  EXPECT_NE(store.find(*store.find_table("t"), store.key("k")), nullptr);
  EXPECT_EQ(machine->digest(), digest);
}

TEST(MachineOrder, OfWhoGoesOnAloneIsTheOneThatItHas) {
  Node node(/*hash_seed=*/7);
  ASSERT_TRUE(node.apply(encode_raise(kMine, kLevelOfThis, 5)));
  node.machine().found_anew({3, 4});
  node.machine().end_of_log();
  EXPECT_EQ(node.machine().parameters().order, 7u);
}

// Otherwise clients could find keys whose hashes collide.
TEST(MachineOrder, IsNotInWhatClientsAreShown) {
  Parameters parameters = Node::parameters();
  const uint64_t digest = digest_of(parameters);
  parameters.order = 5;
  EXPECT_EQ(digest_of(parameters), digest);
}

// ---- the level ----

TEST(MachineLevel, ARecordRaisesItAndNoneLowersIt) {
  Node node(kLevelThree);
  node.run(Transaction().put("k", "v"));
  ASSERT_TRUE(node.apply(encode_raise(kMine, kLevelOne, 5)));
  EXPECT_EQ(node.machine().level(), kLevelThree);
  const uint64_t before = node.machine().digest();
  const std::string raise = encode_raise(kMine, kLevelFour, 5);
  EXPECT_TRUE(node.apply(raise));
  EXPECT_EQ(node.machine().level(), kLevelFour);
  EXPECT_EQ(node.store().level(), kLevelFour);
  const uint64_t after = node.machine().digest();
  EXPECT_NE(after, before);
  EXPECT_TRUE(node.apply(raise));
  EXPECT_EQ(node.machine().digest(), after);
  // A level from a newer version. This version keeps running.
  EXPECT_TRUE(node.apply(encode_raise(kMine, Level{9}, 5)));
  EXPECT_TRUE(node.apply(raise));
  EXPECT_EQ(node.machine().level(), Level{9});
}

TEST(MachineLevel, WhatStandsInTheLogIsUnderstoodByAll) {
  Node node(kLevelThree);
  RecordWriter writer(kMine, Sequence(1), Sequence(), kLevelFour);
  writer.add(Transaction().put("k", "v").bytes());
  ASSERT_TRUE(node.apply(writer.finish().view()));
  EXPECT_EQ(node.machine().level(), kLevelFour);
}

}  // namespace ends_test
}  // namespace
}  // namespace ram::machine
