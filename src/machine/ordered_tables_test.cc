// Ordered tables against a model: key orders, declarations, snapshots, and ranges in attempts.
#include "value/tables/ordered_tables.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/attempt.h"
#include "machine/key_order.h"
#include "machine/testing/testing.h"
#include "store/store_slot.h"

namespace ram::machine {
namespace {
namespace ordered_tables_test {

using testing::Transaction;
using value::ConditionKind;
using value::OperationKind;
using value::Outcome;

using Rows = std::vector<std::pair<std::string, std::string>>;

constexpr NodeId kOrigin{7};
constexpr value::Now kNow{.stamp = ElapsedMs(1), .wall = WallMs(1), .elapsed = ElapsedMs(1)};

class Replica {
 public:
  explicit Replica(uint64_t hash_seed = 1) : slot_(std::make_unique<store::Store>(hash_seed)) {
    machine_ = std::make_unique<Machine>(slot_.current(), testing::Node::parameters());
  }

  value::Reply apply(const Transaction& transaction) {
    ++sent_;
    const std::string record = testing::record_of(kOrigin, sent_, sent_ - 1, {transaction.bytes()},
                                                  /*time=*/1, /*elapsed=*/1);
    RAM_CHECK(machine_->apply(machine_->applied().next(), record, nullptr, NodeId()));
    machine_->check_invariants();
    slot_.tick(1'000);
    return *machine_->sessions().find(kOrigin)->reply(Sequence(sent_));
  }

  void load_snapshot_of(Replica& source) {
    auto store = std::make_unique<store::Store>(3);
    StateLoader loader(*store);
    for (const std::string& piece : testing::pieces_of(*source.machine_->freeze(1'024))) {
      ASSERT_EQ(loader.add(piece).message(), "");
    }
    machine_ = loader.take();
    slot_.replace(std::move(store));
  }

  const store::StoreSlot& slot() const { return slot_; }
  uint64_t digest() const { return machine_->digest(); }

 private:
  store::StoreSlot slot_;
  std::unique_ptr<Machine> machine_;
  uint64_t sent_ = 0;
};

Transaction& create(Transaction& transaction, std::string_view table = "t") {
  return transaction.operation({.kind = value::kCreateOrdered, .table = table});
}
Transaction& drop(Transaction& transaction, std::string_view table = "t") {
  return transaction.operation({.kind = value::kDropTable, .table = table});
}

Rows rows_in(Attempt& attempt, const KeyBounds& bounds, Direction direction = Direction::kForward,
             size_t limit = SIZE_MAX, std::string_view table = "t") {
  Rows rows;
  attempt.range(table, bounds, direction, [&](std::string_view key, const value::Cell& cell) {
    rows.emplace_back(key, cell.value());
    return rows.size() < limit;
  });
  return rows;
}

void edit(Attempt& attempt, const Transaction& transaction) {
  value::Reply reply;
  attempt.run(HeadroomBuffer(transaction.bytes()), reply);
  ASSERT_EQ(reply.outcome, Outcome::kApplied);
}

Transaction guards_of(const Attempt& attempt) {
  Transaction transaction;
  attempt.for_each_guard([&](const value::Condition& guard) { transaction.condition(guard); });
  return transaction;
}

std::vector<ConditionKind> kinds_of_guards(const Attempt& attempt) {
  std::vector<ConditionKind> kinds;
  attempt.for_each_guard([&](const value::Condition& guard) { kinds.push_back(guard.kind); });
  return kinds;
}

// The keys are few enough to repeat, and long enough to fill several leaves.
std::string draw_key(Random& random) {
  constexpr std::string_view kBytes{"\0a\xff", 3};
  std::string key;
  for (uint64_t left = random.below(5); left > 0; --left) key += kBytes[random.below(3)];
  if (random.one_in(3)) key.append(100, 'x');
  return key;
}

struct ModelTable {
  bool is_ordered = false;
  std::map<std::string, std::string> rows;

  Rows range(const KeyBounds& bounds, Direction direction, size_t limit) const {
    Rows found;
    for (const auto& row : rows) {
      if (bounds.contains(row.first)) found.emplace_back(row);
    }
    if (direction == Direction::kBackward) std::ranges::reverse(found);
    found.resize(std::min(found.size(), limit));
    return found;
  }
};
using Model = std::map<std::string, ModelTable>;

void draw_edit(Random& random, const std::string& name, ModelTable& table, Transaction& to) {
  const std::string key = draw_key(random);
  if (random.one_in(3)) {
    to.in(name).erase(key);
    table.rows.erase(key);
  } else {
    table.rows[key] = std::to_string(random.next());
    to.in(name).put(key, table.rows[key]);
  }
}

// Adds a step, and applies it to `model` unless it fails.
void draw_step(Random& random, Model& model, Transaction& to) {
  Model after = model;
  bool fails = false;
  to.step();
  for (uint64_t left = 1 + random.below(12); left > 0; --left) {
    const std::string name = random.one_in(2) ? "t" : "u";
    ModelTable& table = after[name];
    if (random.one_in(200)) {
      to.clear_all();
      for (auto& [_, each] : after) each.rows.clear();
    } else if (random.one_in(200)) {
      to.in(name).clear();
      table.rows.clear();
    } else if (random.one_in(table.is_ordered ? 200 : 10)) {
      drop(to, name);
      table = {.is_ordered = !random.one_in(4), .rows = {}};
      if (table.is_ordered) create(to, name);
    } else if (table.is_ordered && random.one_in(50)) {
      create(to, name);
    } else if (random.one_in(40)) {
      to.in(name).with(OperationKind::kIfPresent, "never written");
      fails = true;
    } else {
      draw_edit(random, name, table, to);
    }
  }
  if (!fails) model = after;
}

void expect_contents(const store::Reading& reading, const Model& model) {
  Attempt attempt(reading, kNow);
  for (const auto& [name, table] : model) {
    ASSERT_EQ(attempt.is_ordered(name), table.is_ordered) << name;
    if (!table.is_ordered) continue;
    EXPECT_EQ(rows_in(attempt, {}, Direction::kForward, SIZE_MAX, name),
              Rows(table.rows.begin(), table.rows.end()));
  }
}

TEST(OrderedTables, MatchAModelOnEveryNodeInOldReadingsAndAfterSnapshots) {
  Replica origin(1);
  Replica other(2);
  Model model{{"t", {}}, {"u", {}}};
  Random random(1);
  for (int round = 0; round < 600 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const Model before = model;
    const store::Reading old(origin.slot());
    Transaction transaction;
    for (uint64_t steps = 1 + random.below(3); steps > 0; --steps) {
      draw_step(random, model, transaction);
    }
    ASSERT_EQ(origin.apply(transaction).outcome, Outcome::kApplied);
    other.apply(transaction);
    EXPECT_EQ(origin.digest(), other.digest());
    if (round % 40 == 39) other.load_snapshot_of(origin);
    expect_contents(old, before);
    expect_contents(store::Reading(other.slot()), model);
  }
}

// Random bounds, which own their bytes.
struct DrawnRange {
  explicit DrawnRange(Random& random) : lower(draw_key(random)) {
    if (!random.one_in(4)) upper = draw_key(random);
    if (upper && *upper < lower && !random.one_in(8)) std::swap(lower, *upper);
  }
  KeyBounds bounds() const { return {.lower = lower, .upper = upper}; }

  std::string lower;
  std::optional<std::string> upper;
};

TEST(OrderedTables, AnAttemptSeesItsOwnEditsInRanges) {
  Replica node;
  ModelTable stored;
  Random random(2);
  Transaction declaration;
  node.apply(create(declaration));
  for (int round = 0; round < 150 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    Transaction write;
    for (int i = 0; i < 5; ++i) draw_edit(random, "t", stored, write);
    node.apply(write);
    const store::Reading reading(node.slot());
    Attempt attempt(reading, kNow);
    ModelTable seen = stored;
    for (int step = 0; step < 10; ++step) {
      Transaction own;
      if (random.one_in(30)) {
        own.clear();
        seen.rows.clear();
      }
      for (int i = 0; i < 3; ++i) draw_edit(random, "t", seen, own);
      edit(attempt, own);
      attempt.look("t", draw_key(random));
      const DrawnRange range(random);
      const Direction direction = random.one_in(2) ? Direction::kForward : Direction::kBackward;
      const size_t limit = random.one_in(2) ? SIZE_MAX : 1 + random.below(5);
      EXPECT_EQ(rows_in(attempt, range.bounds(), direction, limit),
                seen.range(range.bounds(), direction, limit));
      EXPECT_EQ(attempt.count("t", range.bounds()),
                seen.range(range.bounds(), direction, SIZE_MAX).size());
    }
    EXPECT_EQ(node.apply(guards_of(attempt)).outcome, Outcome::kApplied);
  }
}

// Every put has a new value, so equal rows mean that nothing in the range was written.
TEST(OrderedTables, ARangeGuardHoldsExactlyIfTheReadWouldReturnTheSameRows) {
  Replica node;
  ModelTable table;
  Random random(3);
  Transaction declaration;
  node.apply(create(declaration));
  int conflicts = 0;
  constexpr int kRounds = 1'000;
  for (int round = 0; round < kRounds && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const DrawnRange range(random);
    const Direction direction = random.one_in(2) ? Direction::kForward : Direction::kBackward;
    const size_t limit = random.one_in(2) ? SIZE_MAX : 1 + random.below(20);
    const store::Reading reading(node.slot());
    Attempt attempt(reading, kNow);
    const Rows seen = rows_in(attempt, range.bounds(), direction, limit);
    Transaction write;
    for (int i = 0; i < 3; ++i) draw_edit(random, "t", table, write);
    node.apply(write);

    const bool is_same = seen == table.range(range.bounds(), direction, limit);
    conflicts += is_same ? 0 : 1;
    EXPECT_EQ(attempt.holds(store::Reading(node.slot())), is_same);
    EXPECT_EQ(node.apply(guards_of(attempt)).outcome,
              is_same ? Outcome::kApplied : Outcome::kConditionFailed);
  }
  EXPECT_GT(conflicts, kRounds / 10);
  EXPECT_LT(conflicts, kRounds * 9 / 10);
}

TEST(OrderedTables, OnlyAnEmptyTableBecomesOrdered) {
  Replica node;
  node.apply(Transaction().put("k", "v"));
  Transaction declaration;
  EXPECT_EQ(node.apply(create(declaration)).outcome, Outcome::kExists);
  node.apply(Transaction().erase("k"));
  EXPECT_TRUE(node.apply(declaration).revision);
  node.apply(Transaction().put("k", "v"));
  const value::Reply repeated = node.apply(declaration);
  EXPECT_EQ(repeated.outcome, Outcome::kApplied);
  EXPECT_FALSE(repeated.revision);
}

TEST(OrderedTables, NoOperationReachesTheKeyOrders) {
  Replica node;
  Transaction declaration;
  node.apply(create(declaration).put("k", "v"));
  const std::string orders(value::kKeyOrdersTable);
  Transaction of_system_table;
  for (const Transaction& write :
       {Transaction().in(orders).erase("t"), Transaction().in(orders).clear(),
        drop(of_system_table, orders)}) {
    EXPECT_EQ(node.apply(write).outcome, Outcome::kWrongKind);
  }
}

TEST(OrderedTables, AnAttemptConflictsWithTheCreationOrDropOfItsTable) {
  Replica node;
  for (const bool is_ordered : {false, true}) {
    const store::Reading reading(node.slot());
    Attempt attempt(reading, kNow);
    EXPECT_EQ(attempt.is_ordered("t"), is_ordered);
    EXPECT_EQ(node.apply(guards_of(attempt)).outcome, Outcome::kApplied);
    Transaction change;
    node.apply(is_ordered ? drop(change) : create(change));
    EXPECT_EQ(node.apply(guards_of(attempt)).outcome, Outcome::kConditionFailed);
  }
}

TEST(OrderedTables, RowByRowIsOneGuardAndTooManyRowsGuardTheTable) {
  Replica node;
  Transaction fill;
  create(fill);
  for (uint64_t i = 0; i <= value::kGuardedRowsMax; ++i) fill.put(std::to_string(100'000 + i), "");
  node.apply(fill);
  const store::Reading reading(node.slot());
  Attempt attempt(reading, kNow);
  std::string lower;
  for (int row = 0; row < 3; ++row) {
    const std::string key = rows_in(attempt, {.lower = lower}, Direction::kForward, 1).at(0).first;
    edit(attempt, Transaction().erase(key));
    lower = key + '\0';
  }
  EXPECT_EQ(kinds_of_guards(attempt), std::vector{ConditionKind::kRangeIs});
  EXPECT_EQ(attempt.count("t", {.lower = lower}), value::kGuardedRowsMax - 2);
  EXPECT_EQ(kinds_of_guards(attempt), std::vector{ConditionKind::kTableUnchanged});
}

TEST(OrderedTables, TheBytesOfTheirOperationsAndGuardsAreFixed) {
  Transaction transaction;
  transaction.condition({.kind = ConditionKind::kRangeIs,
                         .table = "t",
                         .key = "a",
                         .revision = Revision(9),
                         .upper = "b",
                         .count = 3});
  drop(create(transaction));
  EXPECT_EQ(testing::to_hex(transaction.bytes()),
            testing::to_hex(testing::from_hex("800002 01 02  06 0174 0161 0162 03 09"
                                              "1f 0174 a001  3f a101")));
}

}  // namespace ordered_tables_test
}  // namespace
}  // namespace ram::machine
