#include "machine/shard_table.h"

#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "machine/attempt.h"
#include "machine/testing/testing.h"
#include "machine/testing/transcript.h"
#include "store/store_slot.h"
#include "value/tables/once_table.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {
namespace shard_table_test {

using testing::Transaction;
using value::OperationKind;

constexpr NodeId kOrigin{7};
constexpr std::string_view kLow = "bar";
constexpr std::string_view kHigh = "foo";
constexpr SlotRange kLowerHalf{0, 8'192};
constexpr ClusterId kChildId{5, 6};

ShardRow row_named(const std::string& name, uint16_t first, uint64_t revision, uint64_t index = 1) {
  return {name,
          first,
          {1, 2},
          {3, 4},
          {Revision(revision), LogIndex(index)},
          NodeId(9),
          {{NodeId(9), 1, "h:1", "h:2"}}};
}

ShardSelf self_in(ShardState state) {
  const ClusterId id = testing::Node::parameters().cluster;
  ShardSelf self{{8, 9}, "a", kAllSlots, "", id, id, false, state, std::nullopt};
  self.epoch = 3;
  if (state == ShardState::kStopped || state == ShardState::kGranted) {
    self.split =
        ShardSplit{"b", kLowerHalf.end, kChildId, {{NodeId(11), "b1"}}, row_named("a", 0, 1)};
  }
  return self;
}

// A shard with all slots, and one key in each half.
class OneShard : public ::testing::Test, private ReplySink {
 protected:
  void SetUp() override {
    enter(ShardState::kServing);
    ASSERT_EQ(run(Transaction().put(kLow, "1").put(kHigh, "1")), "applied");
  }

  void apply(const std::string& record) {
    ASSERT_TRUE(state.apply(state.applied().next(), record, this, kOrigin));
    state.check_invariants();
    lines.push_back("record " + testing::to_short_hex(record));
    lines.push_back("  digest " + std::to_string(state.digest()));
  }
  void set(const SetShard& change) { apply(encode_set_shard(kOrigin, change)); }
  void enter(ShardState next) { set({self_revision(), self_in(next), {}, {}}); }
  Revision self_revision() const { return state.shards().self_revision; }
  ServedSlots served() const { return slot.current().served_slots(); }

  std::string run(const Transaction& transaction) {
    apply(testing::record_of(kOrigin, answered_ + 1, answered_, {transaction.bytes()}));
    return outcome_;
  }
  std::string commit(const Attempt& attempt) {
    Transaction transaction;
    attempt.for_each_guard([&](const value::Condition& guard) { transaction.condition(guard); });
    for (const value::Operation& edit : attempt.edits()) transaction.operation(edit);
    return run(transaction);
  }
  ServedSlots served_by_snapshot() {
    store::Store copy(2);
    StateLoader loader(copy);
    for (const std::string& piece : testing::pieces_of(*state.freeze()))
      EXPECT_EQ(loader.add(piece).message(), "");
    EXPECT_EQ(loader.take()->shards().self, state.shards().self);
    return copy.served_slots();
  }

  store::StoreSlot slot{std::make_unique<store::Store>(1)};
  Machine state{slot.current(), testing::Node::parameters(kLevelThree)};
  std::vector<std::string> lines;

 private:
  void on_reply(Sequence sequence, const value::Reply& reply) override {
    answered_ = sequence.value;
    outcome_ = testing::text_of(reply.outcome);
  }
  void on_gap(Sequence, Sequence) override { outcome_ = "gap"; }

  uint64_t answered_ = 0;
  std::string outcome_;
};

TEST(HashSlot, IsThatOfRedisCluster) {
  EXPECT_EQ(slot_of("123456789"), 0x31c3);
  EXPECT_EQ(slot_of(kLow), 5'061);
  EXPECT_EQ(slot_of("x{foo}{bar}"), 12'182);
  EXPECT_NE(slot_of("{}{foo}"), 12'182);
}

TEST(SetShardRecord, IsRefusedIfTruncatedOrInconsistent) {
  ShardSelf self = self_in(ShardState::kStopped);
  const SetShard change{Revision(3), self, {row_named("c", 99, 1)}, Revision(4)};
  const std::string record = encode_set_shard(kOrigin, change);
  EXPECT_TRUE(check_record(record).ok());
  EXPECT_EQ(decode_set_shard(record), change);
  EXPECT_FALSE(check_record(record + "x").ok());
  for (size_t size = 0; size < record.size(); ++size)
    EXPECT_FALSE(check_record(record.substr(0, size)).ok());
  self.range = kLowerHalf;  // the child would have no slot
  EXPECT_FALSE(check_record(encode_set_shard(kOrigin, {{}, self, {}, {}})).ok());
  self.split.reset();
  EXPECT_FALSE(check_record(encode_set_shard(kOrigin, {{}, self, {}, {}})).ok());
}

TEST(SetShardRecord, RaisesTheRevisionOfAnUnshardedClusterFromLevelFiveOn) {
  for (const Level level : {kLevelFour, kLevelFive}) {
    store::Store store(1);
    Machine state(store, testing::Node::parameters(level));
    for (const uint64_t floor : {50U, 20U}) {
      const std::string record = encode_set_shard(kOrigin, {.revision_floor = Revision(floor)});
      ASSERT_TRUE(state.apply(state.applied().next(), record, nullptr, kOrigin));
      state.check_invariants();
      EXPECT_EQ(store.revision().value, level == kLevelFive ? 51U : 0U);
    }
    EXPECT_FALSE(state.shards().self.has_value());
  }
}

TEST_F(OneShard, ALateRecordHasNoEffect) {
  const SetShard stop{self_revision(), self_in(ShardState::kStopped), {row_named("c", 1, 1)}, {}};
  enter(ShardState::kServing);
  const uint64_t digest = state.digest();
  set(stop);
  EXPECT_EQ(state.digest(), digest);
}

TEST_F(OneShard, TheMapKeepsTheNewestRowOfEachOtherShard) {
  const Revision before = self_revision();
  set({before, std::nullopt, {row_named("c", 200, 5), row_named("b", 100, 5)}, {}});
  set({before,
       std::nullopt,
       {row_named("c", 200, 4, 9), row_named("b", 100, 5, 2), row_named("a", 0, 9)},
       Revision(50)});
  EXPECT_EQ(state.shards().map, (ShardMap{row_named("b", 100, 5, 2), row_named("c", 200, 5)}));
  EXPECT_EQ(self_revision(), before);
  EXPECT_EQ(state.revision(), Revision(51));
  EXPECT_EQ(run(Transaction().in(std::string(kShardsTable)).erase(kShardMapKey)), "wrong kind");
}

TEST_F(OneShard, WhileStoppedAWriteIsAGapAndUsesNoNumber) {
  enter(ShardState::kStopped);
  EXPECT_EQ(served().range, kAllSlots);
  EXPECT_EQ(run(Transaction().put(kLow, "2")), "gap");
  EXPECT_EQ(run(Transaction().with(OperationKind::kExpire, kHigh)), "gap");
  enter(ShardState::kServing);
  EXPECT_EQ(run(Transaction().if_revision(kLow, 2).put(kLow, "2")), "applied");
}

TEST_F(OneShard, ATransactionThatNamesAGrantedSlotFailsWhole) {
  enter(ShardState::kGranted);
  EXPECT_EQ(served_by_snapshot(), (ServedSlots{kLowerHalf, ShardState::kGranted}));
  const Revision before = state.revision();
  for (const Transaction& refused : {
           Transaction().put(kHigh, "2"),
           Transaction().get(kHigh),
           Transaction().in("new").put(kHigh, "2"),
           Transaction().if_absent(kHigh).put(kLow, "2"),
           Transaction().put(kLow, "2").step().put(kHigh, "2"),
           Transaction().put(kLow, "2").step(value::Step::kPortion).put(kHigh, "2"),
           Transaction().operation({.kind = OperationKind::kPublishSharded, .key = kHigh}),
           Transaction().clear(),
           Transaction().clear_all(),
       }) {
    EXPECT_EQ(run(refused), "not served");
  }
  EXPECT_EQ(state.revision(), before);
  EXPECT_EQ(run(Transaction().put(kLow, "2")), "applied");
  EXPECT_EQ(run(Transaction().in(std::string(value::kOnceTable)).put(kHigh, "2")), "applied");
  EXPECT_EQ(run(Transaction().operation({.kind = OperationKind::kPublish, .key = kHigh})),
            "applied");
  EXPECT_EQ(run(Transaction().with(OperationKind::kExpire, kHigh)), "applied");
}

TEST_F(OneShard, AnOrderedTableAndASplitExcludeEachOther) {
  const Transaction create = Transaction().operation({.kind = value::kCreateOrdered, .table = "o"});
  ShardSelf half = self_in(ShardState::kServing);
  half.range = kLowerHalf;
  set({self_revision(), half, {}, {}});
  EXPECT_EQ(run(create), "wrong kind");
  enter(ShardState::kServing);
  EXPECT_EQ(run(create), "applied");
  enter(ShardState::kStopped);
  EXPECT_EQ(served().state, ShardState::kServing);
}

TEST_F(OneShard, DoubtBeginsAtTheEndOfTheRecoveredLog) {
  const Revision next = state.revision().next();
  state.found_anew({3, 4});
  enter(ShardState::kStopped);
  set({next, self_in(ShardState::kGranted), {}, {}});
  EXPECT_EQ(run(Transaction().put(kLow, "2")), "applied");
  state.end_of_log();
  EXPECT_EQ(run(Transaction().put(kLow, "3")), "not served");
  EXPECT_EQ(served(), (ServedSlots{{}, ShardState::kDoubt}));
  EXPECT_EQ(served_by_snapshot(), served());
}

TEST_F(OneShard, AnAttemptConflictsWithAChangeOfTheRangeButNotOfTheMap) {
  const store::Reading reading(slot);
  Attempt attempt(reading, {});
  value::Reply reply;
  attempt.run(Transaction().in(std::string(value::kOnceTable)).put(kHigh, "reply").bytes(), reply);
  set({self_revision(), std::nullopt, {row_named("c", 200, 5)}, {}});
  EXPECT_EQ(commit(attempt), "applied");
  enter(ShardState::kGranted);
  EXPECT_EQ(commit(attempt), "condition failed");
}

TEST_F(OneShard, AnAttemptRemembersAnUnservedKeyUntilItIsUndone) {
  enter(ShardState::kGranted);
  const store::Reading reading(slot);
  Attempt attempt(reading, {});
  attempt.look("t", kLow);
  EXPECT_FALSE(attempt.has_unserved_key());
  attempt.look("t", kHigh);
  EXPECT_TRUE(attempt.has_unserved_key());
  EXPECT_EQ(commit(attempt), "not served");
  attempt.undo();
  EXPECT_FALSE(attempt.has_unserved_key());
  EXPECT_EQ(commit(attempt), "applied");
  value::Reply reply;
  attempt.run(Transaction().put(kHigh, "2").bytes(), reply);
  EXPECT_TRUE(attempt.has_unserved_key());
}

TEST_F(OneShard, AForkHasItsGoldenRecordsAndDigests) {
  enter(ShardState::kStopped);
  EXPECT_EQ(run(Transaction().put(kHigh, "2")), "gap");
  state.fork();
  EXPECT_EQ(state.parameters().cluster, kChildId);
  EXPECT_EQ(state.shards().map, ShardMap{row_named("a", 0, 1)});
  EXPECT_EQ(served_by_snapshot(), (ServedSlots{{}, ShardState::kWaiting}));
  EXPECT_EQ(run(Transaction().put(kHigh, "2")), "not served");

  ShardSelf child = state.shards().self.value_or(ShardSelf());
  child.state = ShardState::kServing;
  child.unswept = true;
  set({self_revision(), child, {row_named("a", 0, 2)}, Revision(100)});
  EXPECT_EQ(run(Transaction().if_revision(kHigh, 2).put(kHigh, "2")), "applied");
  EXPECT_EQ(run(Transaction().put(kLow, "2")), "not served");
  EXPECT_EQ(
      run(Transaction().operation(
          {.kind = OperationKind::kRemove, .table = "t", .key = kLow, .revision = Revision(2)})),
      "applied");
  testing::expect_golden(RAM_SOURCE_DIR "/src/machine/golden/level-3-shards.txt", lines);
}

}  // namespace shard_table_test
}  // namespace
}  // namespace ram::machine
