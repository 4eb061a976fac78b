#include "value/transaction_codec.h"

#include <limits>

#include <gtest/gtest.h>

#include "base/limits.h"
#include "base/table_name.h"
#include "value/keys/key_events.h"
#include "value/tables/once_table.h"
#include "value/testing/testing.h"
#include "value/zigzag.h"

namespace ram::value {
namespace {

using testing::from_hex;
using testing::to_hex;
using testing::Transaction;

Transaction worked_example() {
  Transaction example;
  example.in("stock").if_revision("pear", 300).put("pear", "3").add("sold", -1);
  return example;
}

TEST(TransactionFormat, LevelZeroHasTheseBytes) {
  const std::string all = Transaction()
                              .if_absent("a")
                              .if_present("b")
                              .in("u")
                              .if_revision("c", 1)
                              .in("t")
                              .put("k", "v")
                              .exchange("k", "w")
                              .erase("k")
                              .in("u")
                              .take("k")
                              .append("k", "s")
                              .in("t")
                              .add("k", 64)
                              .get("k")
                              .clear()
                              .clear_all()
                              .bytes();
  EXPECT_EQ(to_hex(all),
            "0309"
            "01"
            "0174"
            "0161"
            "22"
            "0162"
            "03"
            "0175"
            "0163"
            "01"
            "01"
            "0174"
            "016b"
            "0176"
            "22"
            "016b"
            "0177"
            "23"
            "016b"
            "04"
            "0175"
            "016b"
            "05"
            "0175"
            "016b"
            "0173"
            "26"
            "016b"
            "8001"
            "27"
            "016b"
            "28"
            "09"
            "00");
  EXPECT_TRUE(check_transaction(all).ok());
}

TEST(TransactionFormat, LevelOneHasTheseBytes) {
  const std::string all =
      Transaction()
          .if_absent("g")
          .put("k", "v")
          .step()
          .with(OperationKind::kIfAbsent, "k")
          .put_for("k", "v", 1000)
          .step(Step::kAll)
          .with(OperationKind::kIfPresent, "k")
          .operation({.kind = OperationKind::kIfRevision,
                      .table = "t",
                      .key = "k",
                      .revision = Revision(300)})
          .operation({.kind = OperationKind::kPutKeeping, .table = "t", .key = "k", .value = "w"})
          .operation({.kind = OperationKind::kSetEnd,
                      .rule = EndRule::kIfLater,
                      .table = "t",
                      .key = "k",
                      .until = {.ms = -1, .is_wall = true}})
          .operation({.kind = OperationKind::kSetEnd,
                      .rule = EndRule::kIfLater,
                      .table = "t",
                      .key = "k",
                      .until = {.ms = 1, .is_same = true, .same_wall_ms = 2}})
          .with(OperationKind::kDropEnd, "k")
          .with(OperationKind::kExpire, "k")
          .with(OperationKind::kTimeLeft, "k")
          .with(OperationKind::kEndTime, "k")
          .operation({.kind = OperationKind::kPublish, .key = "c", .value = "m"})
          .operation({.kind = OperationKind::kPublishSharded, .key = "c", .value = "m"})
          .operation({.kind = OperationKind::kRemove,
                      .why = Gone::kOwnerGone,
                      .table = "t",
                      .key = "k",
                      .revision = Revision(300)})
          .operation({.kind = OperationKind::kOwn, .table = "t", .key = "k", .owner = 300})
          .bytes();
  EXPECT_EQ(to_hex(all),
            "800001"  // level 1
            "0110"
            "010174"
            "0167"
            "010174"
            "016b"
            "0176"
            "71"  // begins a step that fails alone; if absent
            "016b"
            "2a"  // put until
            "016b"
            "0176"
            "00d00f"
            "b2"  // begins a step that fails the whole transaction; if present
            "016b"
            "33"
            "016b"
            "ac02"
            "2b"
            "016b"
            "0177"
            "2c"
            "016b"
            "0101"
            "03"
            "2c"  // set end: another key's
            "016b"
            "020204"
            "03"
            "2d"
            "016b"
            "2e"
            "016b"
            "2f"
            "016b"
            "30"
            "016b"
            "14"  // publish, which has no table
            "00"
            "0163"
            "016d"
            "15"
            "00"
            "0163"
            "016d"
            "36"  // remove
            "016b"
            "ac02"
            "03"
            "37"
            "016b"
            "ac02");
  EXPECT_TRUE(check_transaction(all).ok());
  EXPECT_EQ(level_of(all), Level{1});

  TransactionReader reader(all);
  std::string steps;
  for (Operation operation; reader.next(operation);) {
    steps += std::to_string(static_cast<int>(operation.step));
    const bool removes = operation.kind == OperationKind::kRemove;
    const bool names_revision = removes || operation.kind == OperationKind::kIfRevision;
    EXPECT_EQ(operation.owner, operation.kind == OperationKind::kOwn ? 300u : 0u);
    EXPECT_EQ(operation.why, removes ? Gone::kOwnerGone : Gone::kErased);
    EXPECT_EQ(operation.revision, Revision(names_revision ? 300 : 0));
    if (operation.kind != OperationKind::kSetEnd) continue;
    EXPECT_EQ(operation.rule, EndRule::kIfLater);
    EXPECT_EQ(operation.until.ms, operation.until.is_same ? 1 : -1);
    EXPECT_NE(operation.until.is_wall, operation.until.is_same);
    EXPECT_EQ(operation.until.same_wall_ms, operation.until.is_same ? 2 : 0);
  }
  EXPECT_TRUE(reader.finished());
  EXPECT_EQ(steps, "0102000000000000");
}

TEST(TransactionCodec, ATransactionNeedsTheHighestLevelOfItsParts) {
  EXPECT_EQ(level_of(worked_example().bytes()), kLevelZero);
  EXPECT_EQ(level_of(Transaction().bytes()), kLevelZero);
  EXPECT_EQ(level_of(Transaction().put("k", "v").end_in("k", 1).erase("k").bytes()), Level{1});
  EXPECT_EQ(level_of(Transaction().step().put("k", "v").bytes()), Level{1});
  EXPECT_EQ(level_of("\x80"), kLevelZero);
  // A table that no client can name.
  constexpr auto kName = system_table_name("s");
  const std::string system(kName.begin(), kName.end());
  EXPECT_EQ(level_of(Transaction().in(system).put("k", "v").bytes()), Level{1});
  EXPECT_EQ(level_of(Transaction().in(system).if_absent("k").bytes()), Level{1});
}

TEST(TransactionCodec, PartsComeBackAsTheyWere) {
  const std::string bytes = worked_example().bytes();
  TransactionReader reader(bytes);
  EXPECT_EQ(reader.conditions(), 1u);
  EXPECT_EQ(reader.operations(), 2u);

  Condition condition;
  ASSERT_TRUE(reader.next(condition));
  EXPECT_EQ(condition.kind, ConditionKind::kRevisionIs);
  EXPECT_EQ(condition.table, "stock");
  EXPECT_EQ(condition.key, "pear");
  EXPECT_EQ(condition.revision, Revision(300));
  EXPECT_FALSE(reader.next(condition));

  Operation operation;
  ASSERT_TRUE(reader.next(operation));
  EXPECT_EQ(operation.kind, OperationKind::kPut);
  EXPECT_EQ(operation.table, "stock");
  EXPECT_EQ(operation.key, "pear");
  EXPECT_EQ(operation.value, "3");
  EXPECT_FALSE(reader.finished());
  ASSERT_TRUE(reader.next(operation));
  EXPECT_EQ(operation.kind, OperationKind::kAdd);
  EXPECT_EQ(operation.table, "stock");
  EXPECT_EQ(operation.key, "sold");
  EXPECT_EQ(operation.delta, -1);
  EXPECT_FALSE(reader.next(operation));
  EXPECT_TRUE(reader.finished());
}

TEST(TransactionCodec, OperationsMayBeReadWithoutTheConditions) {
  const std::string bytes = worked_example().bytes();
  TransactionReader reader(bytes);
  Operation operation;
  ASSERT_TRUE(reader.next(operation));
  EXPECT_EQ(operation.key, "pear");
}

TEST(TransactionCodec, NumbersOfAllSizesComeBack) {
  for (const int64_t delta :
       {int64_t{0}, int64_t{1}, int64_t{-1}, int64_t{63}, int64_t{-64}, int64_t{1} << 40,
        std::numeric_limits<int64_t>::min(), std::numeric_limits<int64_t>::max()}) {
    EXPECT_EQ(unzigzag(zigzag(delta)), delta);
    const std::string bytes = Transaction().add("k", delta).bytes();
    TransactionReader reader(bytes);
    Operation operation;
    ASSERT_TRUE(reader.next(operation));
    EXPECT_EQ(operation.delta, delta);
  }
}

TEST(TransactionCodec, WhatMayGrowIsSeen) {
  EXPECT_FALSE(may_grow(Transaction().bytes()));
  EXPECT_FALSE(may_grow(Transaction().if_absent("k").get("k").take("k").clear().bytes()));
  EXPECT_TRUE(may_grow(Transaction().erase("k").add("k", 1).bytes()));
  for (const std::string_view table : {kOnceTable, kSettingsTable}) {
    std::string put;
    const Level level = encode(
        put, Operation{.kind = OperationKind::kPut, .table = table, .key = "k", .value = "v"});
    EXPECT_EQ(may_grow(encode_transaction(0, {}, 1, put, level)), table == kOnceTable);
  }
}

TEST(TransactionCodec, AnEmptyOneIsOne) {
  EXPECT_TRUE(check_transaction(Transaction().bytes()).ok());
}

TEST(TransactionCodec, NoPrefixAndNothingLongerIsOne) {
  const std::string bytes = worked_example().bytes();
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(check_transaction(std::string_view(bytes).substr(0, size)).ok()) << size;
  }
  EXPECT_EQ(check_transaction(bytes + '\0').code(), Code::kInvalid);
}

TEST(TransactionCodec, BadPartsAreRefused) {
  for (const char* hex : {
           "0001 21 016b 0176",                 // the first operation has no table to refer to
           "0001 41 0174 016b 0176",            // bit 6
           "0001 00 0174 016b 0176",            // no such operation
           "0001 0a 0174",                      // no such operation
           "0100 04 0174 016b",                 // no such condition
           "0100 00 0174 016b",                 // no such condition
           "0001 09 0174",                      // clear_all of a table
           "8000 01 07 0174 016b",              // a level, and not all that follows
           "00 8100 07 0174 016b",              // a number that is not canonical
           "0001 0f 0174 016b",                 // an operation of level 1
           "800000 0001 07 0174 016b",          // level 0 is not named
           "8000ff 0001 07 0174 016b",          // a level that is not known
           "0001 c7 0174 016b",                 // a portion at level 0
           "800001 0001 1f 0174 016b",          // no such operation
           "800001 0001 0c 0174 016b 0002 06",  // no such rule
           "800001 0001 0c 0174 016b 0202 00",  // neither of the two clocks
           "800001 0100 41 0174 016b",          // a condition that begins a step
           "0001 07 0174 ffffffffffffffffff01",
       }) {
    EXPECT_FALSE(check_transaction(from_hex(hex)).ok()) << hex;
  }
}

TEST(TransactionCodec, LimitsAreEnforced) {
  const auto put_of = [](size_t table, size_t key, size_t value) {
    std::string bytes;
    Writer writer(bytes);
    writer.varint(0);
    writer.varint(1);
    writer.u8(1);
    writer.bytes(std::string(table, 't'));
    writer.bytes(std::string(key, 'k'));
    writer.bytes(std::string(value, 'v'));
    return bytes;
  };
  EXPECT_TRUE(check_transaction(put_of(255, 65'535, kValueBytesMax)).ok());
  EXPECT_FALSE(check_transaction(put_of(256, 1, 1)).ok());
  EXPECT_FALSE(check_transaction(put_of(1, 65'536, 1)).ok());
  EXPECT_FALSE(check_transaction(put_of(1, 1, kValueBytesMax + 1)).ok());

  std::string many;
  Writer writer(many);
  writer.varint(0);
  writer.varint(kTransactionParts + 1);
  for (size_t i = 0; i <= kTransactionParts; ++i) {
    writer.u8(i == 0 ? 9 : 0x29);
    if (i == 0) writer.bytes("");
  }
  EXPECT_FALSE(check_transaction(many).ok());
  EXPECT_FALSE(check_transaction(std::string(kTransactionBytesMax + 1, '\0')).ok());
}

}  // namespace
}  // namespace ram::value
