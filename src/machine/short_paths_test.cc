// Staging has short paths for a transaction of one operation, for a pair, for a series, and for
// portions. They must do exactly what the general path does. A node that reports keyspace events
// takes none, unless nothing changes, so it serves as the reference.
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "machine/digest.h"
#include "machine/testing/level_two_operations.h"
#include "machine/testing/testing.h"
#include "value/collections/field_ttl.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/keys/generic.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/paged_string.h"
#include "value/strings/patch.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {
namespace short_paths_test {

using testing::Generator;
using testing::kLevelTwoOperations;
using testing::Transaction;
using value::OperationKind;
using value::Step;

constexpr NodeId kOrigin{7};

// All that a ChangeSink can learn from `cell`, except for the elements of a collection.
std::string describe(const value::Cell& cell) {
  if (!cell.exists()) return "gone " + std::to_string(static_cast<int>(cell.why_gone()));
  std::string text = "type " + std::to_string(cell.type());
  text += " owner " + std::to_string(cell.owner());
  if (cell.end()) text += " until " + std::to_string(static_cast<int64_t>(cell.end()->at));
  if (cell.is_collection()) return text + (cell.has_only_lost_fields() ? " lost fields" : "");
  std::string copy;
  return text + " hash " + std::to_string(digest_of(value::whole_string(cell, copy), 0));
}

class RecordingNode : public ReplySink, public ChangeSink {
 public:
  explicit RecordingNode(bool wants_events) : wants_events_(wants_events) {}

  void apply(std::string_view record) {
    replies.clear();
    changes.clear();
    ASSERT_TRUE(machine.apply(machine.applied().next(), record, this, kOrigin, this));
    machine.check_invariants();
  }

  store::Store store{1};
  Machine machine{store, testing::Node::parameters()};
  std::vector<value::Reply> replies;
  std::vector<std::tuple<uint64_t, uint32_t, std::string, std::string, std::string>> changes;

 private:
  // The session's reply, because the one for the origin may have the addresses of trees.
  void on_reply(Sequence sequence, const value::Reply& /*reply*/) override {
    replies.push_back(*machine.sessions().find(kOrigin)->reply(sequence));
  }
  void on_gap(Sequence /*first*/, Sequence /*last*/) override { ADD_FAILURE(); }
  bool hears_deeds() const override { return wants_events_; }
  void on_portion(uint32_t number) override { portion_ = number; }
  void on_published(const value::Operation& message) override {
    changes.emplace_back(machine.revision().value, portion_, "message", message.key, message.value);
  }
  void on_changed(Revision revision, std::string_view table, std::string_view key,
                  const value::Cell& cell) override {
    changes.emplace_back(revision.value, portion_, table, key, describe(cell));
  }
  void on_cleared(Revision revision, std::string_view table) override {
    changes.emplace_back(revision.value, portion_, table, "cleared", "");
  }

  const bool wants_events_;
  uint32_t portion_ = 0;
};

// `on_strings`: a basic operation, on one of few keys.
void add_operation(Generator& generator, Transaction& transaction, bool on_strings,
                   uint64_t revision) {
  // "o" is ordered. "e" has one key, and so is often created and dropped.
  const std::string table(1, std::string_view("ttttoooe")[generator.below(8)]);
  const auto& released = kLevelTwoOperations[generator.below(std::size(kLevelTwoOperations))];
  const char family = on_strings ? 'b' : released.family == '?' ? 'h' : released.family;
  const std::string key = table == "e" ? "k" : family + std::to_string(generator.below(4));
  if (generator.below(3) > 0 && !on_strings) {
    const auto flags = static_cast<uint32_t>(generator.below(64) & (released.flags | 1U));
    const auto kind = static_cast<OperationKind>(released.number);
    if (!value::names_key(kind)) return add_operation(generator, transaction, on_strings, revision);
    const uint64_t repeats = 1 + generator.below(generator.below(8) == 0 ? 300 : 3);
    return generator.append(transaction, released, {.flags = flags, .table = table, .key = key},
                            repeats);
  }
  std::string word = generator.word();
  // A large value. One or two of them make a string paged.
  if (generator.below(8) == 0) word.resize(value::kContiguousBytesMax >> generator.below(2), 'y');
  value::Operation operation{.key = key, .value = word, .delta = 1};
  operation.kind = static_cast<OperationKind>(1 + generator.below(value::kBasicOperations - 1));
  if (generator.below(4) == 0) operation.kind = OperationKind::kAppend;
  const bool clears =
      operation.kind == OperationKind::kClear || operation.kind == OperationKind::kClearAll;
  if (clears && generator.below(10) > 0) operation.kind = OperationKind::kErase;
  if (value::names_table(operation.kind)) operation.table = table;
  operation.until.ms = generator.within({0, 20});
  operation.owner = generator.below(3);
  operation.revision = Revision(generator.below(2) * (revision + generator.below(3)));
  transaction.operation(operation);
}

// `revision`: that of the state.
Transaction random_transaction(Generator& generator, uint64_t revision) {
  const bool on_strings = generator.below(2) == 0;
  Transaction transaction;
  if (generator.below(8) == 0) transaction.if_absent("h0");
  if (generator.below(2) == 0) {
    if (generator.below(4) == 0) transaction.step(static_cast<Step>(generator.below(4)));
    add_operation(generator, transaction, on_strings, revision);
    return transaction;
  }
  if (generator.below(3) == 0) {  // often a pair
    for (uint64_t left = 2 + generator.below(2); left > 0; --left) {
      add_operation(generator, transaction, on_strings, revision);
    }
    return transaction;
  }
  for (uint64_t portions = 2 + generator.below(3); portions > 0; --portions) {
    add_operation(generator, transaction.step(Step::kPortion), on_strings, revision);
    for (uint64_t more = generator.below(3); more > 0; --more) {
      if (generator.below(4) > 0) transaction.step(Step::kAlone);
      add_operation(generator, transaction, on_strings, revision);
    }
  }
  return transaction;
}

class MachineShortPaths : public ::testing::Test {
 protected:
  void apply(std::string_view record) {
    ASSERT_NO_FATAL_FAILURE(tested.apply(record));
    ASSERT_NO_FATAL_FAILURE(reference.apply(record));
    ASSERT_EQ(tested.replies, reference.replies);
    ASSERT_EQ(tested.changes, reference.changes);
    ASSERT_EQ(tested.machine.digest(), reference.machine.digest());
    ASSERT_EQ(tested.machine.expired_keys(), reference.machine.expired_keys());
    ASSERT_EQ(tested.machine.tables().bytes(), reference.machine.tables().bytes());
    ASSERT_EQ(tested.store.collections(), reference.store.collections());
    ASSERT_EQ(tested.store.next_deadline(), reference.store.next_deadline());
  }
  void apply(const std::vector<std::string>& transactions, int64_t elapsed) {
    apply(
        testing::record_of(kOrigin, last_ + 1, last_, transactions, 1'000'000 + elapsed, elapsed));
    last_ += transactions.size();
  }

  RecordingNode tested{false};
  RecordingNode reference{true};

 private:
  uint64_t last_ = 0;
};

TEST_F(MachineShortPaths, GiveTheRepliesChangesAndStateOfTheGeneralPath) {
  Generator generator;
  generator.words = 500;
  for (int64_t elapsed = 1; elapsed <= 4'000; ++elapsed) {
    generator.wall = 1'000'000 + elapsed;
    std::vector<std::string> transactions;
    if (elapsed == 1) {
      transactions.push_back(
          Transaction().operation({.kind = value::kCreateOrdered, .table = "o"}).bytes());
    }
    for (int i = 0; i < 6; ++i) {
      transactions.push_back(
          random_transaction(generator, tested.machine.revision().value).bytes());
    }
    ASSERT_NO_FATAL_FAILURE(apply(transactions, elapsed)) << elapsed;
  }
  EXPECT_GT(tested.machine.revision().value, 5'000U);
  tested.store.check_invariants();
}

// The first adds elements.
std::vector<testing::ReleasedOperation> operations_of(char family) {
  std::vector<testing::ReleasedOperation> all;
  for (const auto& released : kLevelTwoOperations) {
    if (released.family == family) all.push_back(released);
  }
  const auto add = [&](OperationKind kind, uint32_t flags, std::string_view arguments) {
    all.push_back({static_cast<uint8_t>(kind), flags, 0, family, arguments, {0, 3}});
  };
  if (family == 'h') {
    add(value::kExpireFields, 0, "*w");
    add(value::kSetFieldTtls, value::kRemovesFieldTtls, "*w");
    add(value::kHashSetUntil, 0, "*ww");
  }
  // An empty last id makes it fail after it has deleted entries.
  if (family == 'x') add(value::kStreamDelete, 0, "giiie");
  return all;
}

// Mostly one of `operations`, on the key of `target`.
void add_operation_on(Generator& generator, Transaction& transaction, value::Operation target,
                      const std::vector<testing::ReleasedOperation>& operations) {
  constexpr OperationKind kOthers[] = {
      OperationKind::kSetEnd,     OperationKind::kDropEnd, OperationKind::kExpire,
      OperationKind::kErase,      OperationKind::kOwn,     OperationKind::kOwn,
      OperationKind::kIfRevision, value::kCapture,         value::kLift};
  target.until.ms = generator.within({0, 20});
  if (generator.below(30) == 0) target.table = "t";
  if (generator.below(8) == 0) {
    target.kind = kOthers[generator.below(std::size(kOthers))];
    target.owner = 1;
    target.revision = target.revision + generator.below(4);
    transaction.operation(target);
    if (target.kind == value::kLift && generator.below(4) > 0) {
      transaction.operation({.kind = value::kPlace, .table = "t", .key = target.key});
    }
    return;
  }
  const auto& released =
      operations[generator.below(4) == 0 ? 0 : generator.below(operations.size())];
  target.flags = static_cast<uint32_t>(generator.below(64) & released.flags);
  const uint64_t repeats = 1 + generator.below(generator.below(8) == 0 ? 150 : 3);
  generator.append(transaction, released, target, repeats);
}

TEST_F(MachineShortPaths, AgreeOnManyWritesToOneCollection) {
  Generator generator;
  generator.words = 500;
  apply({Transaction().operation({.kind = value::kCreateOrdered, .table = "o"}).bytes()}, 1);
  for (int64_t elapsed = 1; elapsed <= 2'000; ++elapsed) {
    generator.wall = 1'000'000 + elapsed;
    const std::string key(1, std::string_view("hszlx")[static_cast<size_t>(elapsed / 10 % 5)]);
    const value::Operation target{.table = generator.below(2) == 0 ? "o" : "t",
                                  .key = key,
                                  .revision = tested.machine.revision()};
    const auto operations = operations_of(key[0]);
    std::vector<std::string> transactions(1 + generator.below(20));
    for (std::string& bytes : transactions) {
      Transaction transaction;
      if (generator.below(30) == 0) transaction.if_revision(key, target.revision.value);
      add_operation_on(generator, transaction, target, operations);
      for (uint64_t more = generator.below(6) == 0 ? generator.below(8) : 0; more > 0; --more) {
        transaction.step(generator.below(4) == 0 ? Step::kAlone : Step::kPortion);
        add_operation_on(generator, transaction, target, operations);
      }
      bytes = transaction.bytes();
    }
    ASSERT_NO_FATAL_FAILURE(apply(transactions, elapsed)) << elapsed;
    tested.store.tick(64);
    tested.store.check_invariants();
  }
  EXPECT_GT(tested.machine.revision().value, 10'000U);
}

// Up to five operations that moves consist of, in any order. Most begin at the key of `source`.
Transaction random_move(Generator& generator, const value::Operation& source) {
  const bool is_list = source.key == "l";
  const std::string other =
      generator.below(8) == 0 ? "s" : "d" + std::to_string(generator.below(6));
  Transaction transaction;
  if (generator.below(20) == 0) {  // a rename, in either direction
    const bool is_back = generator.below(2) == 0;
    transaction.operation(
        {.kind = value::kLift, .table = source.table, .key = is_back ? other : source.key});
    transaction.operation(
        {.kind = value::kPlace, .table = source.table, .key = is_back ? source.key : other});
    return transaction;
  }
  for (uint64_t i = 0, count = 2 + generator.below(4); i < count; ++i) {
    value::Operation operation{.table = source.table, .key = source.key};
    const bool is_on_other = generator.below(i == 0 ? 20 : 2) == 0;
    if (is_on_other) operation.key = other;
    value::ArgumentWriter arguments;
    if (generator.below(16) < (is_on_other ? 10U : 1U)) {
      operation.kind = is_list ? value::kListPushHand : value::kSetMoveIn;
    } else if (source.key == "z") {
      operation.kind = value::kSortedSetPop;
      operation.delta = 1;
      if (generator.below(2) == 0) operation.flags = value::kScorePopsFirstKey;
    } else if (is_list) {
      operation.kind = generator.below(2) == 0 ? value::kListPeek : value::kListPop;
      operation.delta = generator.below(50) == 0 ? 1'000 : 1;
      if (operation.kind == value::kListPop && generator.below(4) == 0)
        operation.flags = value::kListPopOfMany;
    } else {
      operation.kind = value::kSetMoveOut;
      arguments.add(generator.word());
    }
    transaction.operation(arguments.in(operation));
  }
  return transaction;
}

TEST_F(MachineShortPaths, AgreeOnManyMovesFromOneCollection) {
  Generator generator;
  generator.words = 500;
  apply({Transaction().operation({.kind = value::kCreateOrdered, .table = "o"}).bytes()}, 1);
  for (int64_t elapsed = 1; elapsed <= 1'500; ++elapsed) {
    const value::Operation source{
        .table = generator.below(2) == 0 ? "o" : "t",
        .key = std::string_view("lsz").substr(static_cast<size_t>(elapsed / 10 % 3), 1)};
    const auto operations = operations_of(source.key[0]);
    std::vector<std::string> transactions;
    for (uint64_t left = 1 + generator.below(30); left > 0; --left) {
      Transaction transaction;
      if (generator.below(4) > 0) {
        transaction = random_move(generator, source);
      } else if (generator.below(4) == 0) {
        generator.append(transaction, operations[0], source, 150);
      } else if (generator.below(4) == 0) {
        const std::string key = "d" + std::to_string(generator.below(6));
        transaction.operation({.kind = OperationKind::kErase, .table = source.table, .key = key});
      } else {
        add_operation_on(generator, transaction, source, operations);
      }
      transactions.push_back(transaction.bytes());
    }
    ASSERT_NO_FATAL_FAILURE(apply(transactions, elapsed)) << elapsed;
    tested.store.tick(64);
    tested.store.check_invariants();
  }
  EXPECT_GT(tested.machine.revision().value, 5'000U);
}

// The tables have at most two keys, and so are often created and dropped.
TEST_F(MachineShortPaths, AgreeOnMovesBetweenTables) {
  Generator generator;
  generator.words = 500;
  apply({Transaction().operation({.kind = value::kCreateOrdered, .table = "o"}).bytes()}, 1);
  const auto anywhere = [&](OperationKind kind) {
    return value::Operation{.kind = kind,
                            .table = std::string_view("otu").substr(generator.below(3), 1),
                            .key = std::string_view("kl").substr(generator.below(2), 1)};
  };
  const testing::ReleasedOperation push = operations_of('l').front();
  for (int64_t elapsed = 1; elapsed <= 500; ++elapsed) {
    std::vector<std::string> transactions(8);
    for (std::string& bytes : transactions) {
      Transaction transaction;
      value::Operation to = anywhere(OperationKind::kIfAbsent);
      if (generator.below(3) == 0) {
        generator.append(transaction, push, to, generator.below(2) == 0 ? 1 : 150);
      } else {
        transaction.operation(anywhere(value::kLift));
        if (generator.below(2) == 0) transaction.operation(to);
        to.kind = generator.below(4) == 0 ? OperationKind::kErase : value::kPlace;
        transaction.operation(to);
      }
      bytes = transaction.bytes();
    }
    ASSERT_NO_FATAL_FAILURE(apply(transactions, elapsed)) << elapsed;
    tested.store.tick(64);
    tested.store.check_invariants();
  }
  EXPECT_GT(tested.machine.revision().value, 1'500U);
}

TEST_F(MachineShortPaths, RefuseAMoveToAKeyOfAnotherShard) {
  const ClusterId id = testing::Node::parameters().cluster;
  // It serves "bar", and not "foo".
  const ShardSelf self{{8, 9}, "a", {0, 8'192}, "", id, id, false, ShardState::kServing, {}};
  apply(encode_set_shard(kOrigin, {Revision(), self, {}, {}}));
  Transaction push;
  push.operation(value::ArgumentWriter()
                     .add(std::string(200, 'e'))
                     .in({.kind = value::kListPush, .table = "t", .key = "bar"}));
  apply(std::vector(50, push.bytes()), 1);
  const auto move_to = [](std::string_view key) {
    return Transaction()
        .operation({.kind = value::kListPeek, .table = "t", .key = "bar"})
        .operation({.kind = value::kListPushHand, .table = "t", .key = key})
        .operation({.kind = value::kListPop, .table = "t", .key = "bar", .delta = 1})
        .bytes();
  };
  ASSERT_NO_FATAL_FAILURE(
      apply({move_to("foo"), move_to("{bar}1"), move_to("{bar}2"), move_to("foo")}, 2));
  EXPECT_EQ(tested.replies[0].outcome, value::Outcome::kNotServed);
  EXPECT_EQ(tested.replies[2].outcome, value::Outcome::kApplied);
  EXPECT_EQ(tested.replies[3].outcome, value::Outcome::kNotServed);
}

TEST_F(MachineShortPaths, AgreeOnASeriesThatUsesUpTheWorkOfItsRecord) {
  const auto on_list = [](OperationKind kind, std::string_view element) {
    value::ArgumentWriter arguments;
    return Transaction()
        .operation(arguments.add(element).in({.kind = kind, .table = "t", .key = "k"}))
        .bytes();
  };
  std::vector<std::string> transactions;
  for (int i = 0; i < 2'100; ++i) {
    transactions.push_back(on_list(value::kListPush, "a"));
    transactions.push_back(on_list(value::kListRemove, "b"));
  }
  ASSERT_NO_FATAL_FAILURE(apply(transactions, 1));
  EXPECT_EQ(tested.replies[4'000].outcome, value::Outcome::kApplied);
  EXPECT_EQ(tested.replies[4'198].outcome, value::Outcome::kOverloaded);
}

std::string raise_register(uint64_t index, uint64_t to) {
  std::string update;
  value::hll::append_update({static_cast<uint16_t>(index), static_cast<uint8_t>(to)}, update);
  return Transaction()
      .operation(value::ArgumentWriter().add(update).in(
          {.kind = value::kRaiseRegisters, .table = "t", .key = "k"}))
      .bytes();
}

// Some of these destroy a HyperLogLog, or make its string paged.
std::string random_string_edit(Generator& generator) {
  if (generator.below(4) > 0) return raise_register(generator.below(10), generator.below(50));
  Transaction edit;
  value::Operation operation{.kind = value::kPatch, .table = "t", .key = "k"};
  if (generator.below(4) == 0) {
    return edit.append("k", std::string(3'000 * generator.below(2), 'a')).bytes();
  }
  if (generator.below(8) == 0) {
    operation.kind = generator.below(2) == 0 ? OperationKind::kSetEnd : OperationKind::kOwn;
    operation.until.ms = 100;
    operation.owner = 1;
    return edit.operation(operation).bytes();
  }
  operation.delta = generator.within({0, 17'000});
  return edit.operation(value::ArgumentWriter().add(generator.word()).in(operation)).bytes();
}

TEST_F(MachineShortPaths, AgreeOnManyEditsOfALargeContiguousString) {
  Generator generator;
  const std::string dense = value::hll::encode({}, /*dense=*/true);
  // Valid, but so wasteful that the first change makes it short.
  const std::string sparse =
      value::hll::encode({}, /*dense=*/false).substr(0, 16) + std::string(8'192, '\1');
  for (int64_t elapsed = 1; elapsed <= 300; ++elapsed) {
    std::vector<std::string> transactions(1 + generator.below(20));
    for (std::string& bytes : transactions) bytes = random_string_edit(generator);
    if (elapsed % 2 == 1) {
      transactions[0] = Transaction().put("k", elapsed % 3 == 0 ? sparse : dense).bytes();
      transactions.insert(transactions.begin() + 1, Transaction().append("k", "").bytes());
    }
    ASSERT_NO_FATAL_FAILURE(apply(transactions, elapsed)) << elapsed;
  }
  tested.store.check_invariants();
}

TEST_F(MachineShortPaths, StoreAHyperLogLogOnceAndAgreeOnTheWorkOfItsEdits) {
  constexpr size_t kBytes = 64 << 10;
  const std::string dense = value::hll::encode({}, /*dense=*/true);
  apply({Transaction().put("k", dense).put("long", std::string(kBytes, ' ')).bytes()}, 1);
  // The reads leave room for some of the edits.
  std::vector<std::string> transactions(kRecordWorkBytesMax / kBytes - 2,
                                        Transaction().with(OperationKind::kGet, "long").bytes());
  const size_t reads = transactions.size();
  for (uint64_t index = 0; index < 200; ++index) transactions.push_back(raise_register(index, 1));
  ASSERT_NO_FATAL_FAILURE(apply(transactions, 2));
  EXPECT_EQ(tested.replies[reads + 20].outcome, value::Outcome::kApplied);
  EXPECT_EQ(tested.replies.back().outcome, value::Outcome::kOverloaded);
  EXPECT_LT(tested.store.limbo_bytes(), 2 * dense.size());
}

}  // namespace short_paths_test
}  // namespace
}  // namespace ram::machine
