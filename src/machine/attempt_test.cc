// An attempt gives the same answers as the log, and commits only if what it read is unchanged.
#include "machine/attempt.h"

#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/table_name.h"
#include "machine/testing/testing.h"
#include "store/store_slot.h"

namespace ram::machine {
namespace {
namespace attempt_test {

using testing::record_of;
using testing::text_of;
using testing::Transaction;
using value::ConditionKind;
using value::OperationKind;

constexpr NodeId kMine{7};
constexpr int64_t kElapsed = 1'000;
constexpr value::Now kNow{
    .stamp = ElapsedMs(kElapsed), .wall = WallMs(1'000'000), .elapsed = ElapsedMs(kElapsed)};

// A machine whose store can be read like that of a node.
class Place : private ReplySink {
 public:
  explicit Place(uint64_t hash_seed = 1)
      : slot_(std::make_unique<store::Store>(hash_seed)), machine_(slot_.current(), Parameters()) {}

  // The reply, without its revision.
  std::string apply(const std::string& transaction) {
    ++sent_;
    const std::string record = record_of(kMine, sent_, sent_ - 1, {transaction},
                                         static_cast<int64_t>(kNow.wall), kElapsed);
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, this, kMine));
    return reply_;
  }
  std::string apply(const Transaction& transaction) { return apply(transaction.bytes()); }
  // Applies the transaction that `attempt` has produced.
  std::string apply(const Attempt& attempt) {
    Transaction transaction;
    attempt.for_each_guard([&](const value::Condition& guard) { transaction.condition(guard); });
    for (const value::Operation& edit : attempt.edits()) transaction.operation(edit);
    return apply(transaction);
  }

  std::map<std::string, std::string> contents() {
    std::map<std::string, std::string> contents;
    auto view = slot_.current().freeze();
    while (view->next(64, [&](const store::Table& table, const store::Entry& entry) {
      const int64_t end = entry.end() ? static_cast<int64_t>(entry.end()->at) : 0;
      contents[std::string(table.name()) + "/" + std::string(entry.key())] =
          std::string(entry.value()) + " until " + std::to_string(end);
    })) {
    }
    return contents;
  }

  const store::StoreSlot& slot() const { return slot_; }

  static std::string without_revision(const value::Reply& reply) {
    const std::string text = text_of(reply);
    return reply.outcome == value::Outcome::kApplied
               ? text.substr(std::min(text.find(' '), text.size()))
               : text;
  }

 private:
  void on_reply(Sequence, const value::Reply& reply) override { reply_ = without_revision(reply); }
  void on_gap(Sequence, Sequence) override { reply_ = "gap"; }

  store::StoreSlot slot_;
  Machine machine_;
  uint64_t sent_ = 0;
  std::string reply_;
};

std::string run(Attempt& attempt, const Transaction& transaction) {
  value::Reply reply;
  attempt.run(transaction.bytes(), reply);
  return Place::without_revision(reply);
}

std::string value_of(const value::Cell& cell) {
  return cell.exists() ? std::string(cell.value()) : "-";
}

// ---- reads ----

TEST(Attempt, SeesOneMomentAndItsOwnEdits) {
  Place place;
  place.apply(Transaction().put("a", "1").put("b", "2"));
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  place.apply(Transaction().put("b", "3"));
  EXPECT_EQ(value_of(attempt.look("t", "a")), "1");
  EXPECT_EQ(value_of(attempt.look("t", "b")), "2");
  EXPECT_EQ(run(attempt, Transaction().add("a", 41).erase("b")), " #42 #1");
  EXPECT_EQ(value_of(attempt.look("t", "a")), "42");
  EXPECT_EQ(value_of(attempt.look("t", "b")), "-");
  EXPECT_EQ(place.contents().at("t/a"), "1 until 0");
}

TEST(Attempt, WhoClearsEverythingClearsNoTableOfTheSystem) {
  constexpr auto kName = system_table_name("test");
  const std::string own(kName.data(), kName.size());
  Place place;
  place.apply(Transaction().put("k", "w").in(own).put("k", "v"));
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  EXPECT_EQ(run(attempt, Transaction().clear_all().get("k").in(own).get("k")), " - - =v");
  EXPECT_EQ(attempt.size("t"), 0U);
  EXPECT_EQ(attempt.size(own), 1U);
  EXPECT_EQ(value_of(attempt.look(own, "k")), "v");
}

TEST(Attempt, CountsAndWalksWithItsEdits) {
  Place place;
  place.apply(Transaction().put("a", "1").put("b", "2").put("c", "3"));
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  run(attempt, Transaction().erase("a").put("b", "20").put("d", "4").erase("none"));
  const auto walk = [&attempt] {
    std::map<std::string, std::string> seen;
    uint64_t cursor = 0;
    do {
      cursor = attempt.scan("t", cursor, 1, [&](std::string_view key, const value::Cell& cell) {
        EXPECT_TRUE(seen.emplace(key, cell.value()).second) << key;
      });
    } while (cursor != 0);
    return seen;
  };
  const std::map<std::string, std::string> expected = {{"b", "20"}, {"c", "3"}, {"d", "4"}};
  EXPECT_EQ(attempt.size("t"), 3u);
  EXPECT_EQ(walk(), expected);
  // The same when the table's own count is of a later state.
  place.apply(Transaction().put("e", "5"));
  EXPECT_EQ(attempt.size("t"), 3u);
  EXPECT_EQ(walk(), expected);
  run(attempt, Transaction().clear().put("f", "6"));
  EXPECT_EQ(attempt.size("t"), 1u);
  EXPECT_EQ(walk().size(), 1u);
}

// ---- conflicts ----

// Whether an attempt still commits after the transaction `between`.
bool lasts(const std::function<void(Attempt&)>& program, const Transaction& between) {
  Place place;
  place.apply(Transaction().put("a", "1").put("b", "2"));
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  program(attempt);
  run(attempt, Transaction().in("other").put("done", "1"));
  place.apply(between);
  const bool holds = attempt.holds(store::Reading(place.slot()));
  const bool applied = place.apply(attempt) != "condition failed";
  EXPECT_EQ(holds, applied);
  EXPECT_EQ(place.contents().contains("other/done"), applied);
  return applied;
}

TEST(Attempt, LastsOnlyWhileWhatItSawIsSo) {
  const auto sees_a = [](Attempt& attempt) { attempt.look("t", "a"); };
  EXPECT_FALSE(lasts(sees_a, Transaction().put("a", "1")));  // the same value is another write
  EXPECT_FALSE(lasts(sees_a, Transaction().erase("a")));
  EXPECT_FALSE(lasts(sees_a, Transaction().clear()));
  EXPECT_TRUE(lasts(sees_a, Transaction().put("b", "3")));
  const auto sees_none = [](Attempt& attempt) { attempt.look("t", "none"); };
  EXPECT_FALSE(lasts(sees_none, Transaction().put("none", "1")));
  EXPECT_TRUE(lasts(sees_none, Transaction().put("a", "3").erase("b")));
  const auto adds = [](Attempt& attempt) { run(attempt, Transaction().add("a", 1)); };
  EXPECT_FALSE(lasts(adds, Transaction().put("a", "5")));
  const auto fails = [](Attempt& attempt) {
    run(attempt, Transaction().if_absent("a").put("a", ""));
  };
  EXPECT_FALSE(lasts(fails, Transaction().erase("a")));
  const auto counts = [](Attempt& attempt) { attempt.size("t"); };
  EXPECT_FALSE(lasts(counts, Transaction().put("c", "1")));
  EXPECT_FALSE(lasts(counts, Transaction().put("a", "2")));
  EXPECT_TRUE(lasts(counts, Transaction().in("another").put("c", "1")));
  const auto counts_none = [](Attempt& attempt) { attempt.size("none"); };
  EXPECT_FALSE(lasts(counts_none, Transaction().in("none").put("c", "1")));
}

TEST(Attempt, WhatComesAndGoesIsTrueAgainUnlessItsHistoryCounts) {
  Place place;
  place.apply(Transaction().put("a", "1"));
  const store::Reading before(place.slot());
  const Revision change = last_change(before, "t", "none");
  const Transaction if_unchanged = Transaction().condition(
      {.kind = ConditionKind::kUnchanged, .table = "t", .key = "none", .revision = change});
  EXPECT_EQ(place.apply(Transaction(if_unchanged).put("b", "1")), " -");
  Attempt attempt(before, kNow);
  attempt.look("t", "none");
  Attempt careful(before, kNow);
  EXPECT_EQ(run(careful, Transaction(if_unchanged).put("careful", "1")), " -");
  EXPECT_TRUE(careful.holds(store::Reading(place.slot())));

  place.apply(Transaction().put("none", "1"));
  place.apply(Transaction().erase("none"));
  EXPECT_TRUE(attempt.holds(store::Reading(place.slot())));
  EXPECT_FALSE(careful.holds(store::Reading(place.slot())));
  EXPECT_EQ(place.apply(careful), "condition failed");
  EXPECT_EQ(place.apply(Transaction(if_unchanged).put("b", "1")), "condition failed");
}

// The expiry time is still ahead by the attempt's clock, but past when the log applies the commit.
TEST(Attempt, AnEndThatIsNearComesAfterAllThatTheAttemptDid) {
  Place place;
  const store::Reading reading(place.slot());
  value::Now slow = kNow;
  slow.wall = WallMs(static_cast<int64_t>(kNow.wall) - 100);
  Attempt attempt(reading, slow);
  const value::Until soon{.ms = static_cast<int64_t>(kNow.wall) - 50, .is_wall = true};
  EXPECT_EQ(run(attempt, Transaction()
                             .operation({.kind = OperationKind::kPutUntil,
                                         .table = "t",
                                         .key = "a",
                                         .value = "10",
                                         .until = soon})
                             .add("a", 1)),
            " - #11");
  EXPECT_EQ(place.apply(attempt), " - #11");
  EXPECT_EQ(place.contents().at("t/a"), "11 until " + std::to_string(kElapsed + 1));
}

// A wall time refers to the leader's clock, not to that of the node that made the attempt.
TEST(Attempt, AnEndByTheWallClockIsWhatTheLogSays) {
  Place place;
  const store::Reading reading(place.slot());
  const auto put_until = [](const char* key, int64_t ms) {
    return Transaction().operation({.kind = OperationKind::kPutUntil,
                                    .table = "t",
                                    .key = key,
                                    .value = "1",
                                    .until = {.ms = ms, .is_wall = true}});
  };
  value::Now slow = kNow;
  slow.wall = WallMs(static_cast<int64_t>(kNow.wall) - 100);
  const auto wall = static_cast<int64_t>(kNow.wall);
  Attempt attempt(reading, slow);
  run(attempt, put_until("later", wall + 70));
  run(attempt, put_until("past", wall - 200).get("past"));
  place.apply(attempt);
  EXPECT_EQ(place.contents().at("t/later"), "1 until " + std::to_string(kElapsed + 70));
  EXPECT_FALSE(place.contents().contains("t/past"));
}

// As with RENAME: by the log's clock, the key that the expiry was copied from has expired.
TEST(Attempt, AnotherKeysEndComesAfterAllThatTheAttemptDid) {
  Place place;
  const store::Reading reading(place.slot());
  value::Now before = kNow;
  before.elapsed = before.stamp = ElapsedMs(kElapsed - 100);
  Attempt attempt(reading, before);
  const Transaction renamed = Transaction()
                                  .operation({.kind = OperationKind::kPutUntil,
                                              .table = "t",
                                              .key = "b",
                                              .value = "5",
                                              .until = {.ms = kElapsed - 50, .is_same = true}})
                                  .add("b", 1);
  EXPECT_EQ(run(attempt, renamed), " - #6");
  EXPECT_EQ(place.apply(attempt), " - #6");
  EXPECT_EQ(place.contents().at("t/b"), "6 until " + std::to_string(kElapsed - 50));
}

// When the log applies the commit, the new expiry is no longer the earlier one.
TEST(Attempt, WhichEndIsEarlierIsDecidedOnce) {
  Place place;
  const auto end_in = [](int64_t ms, value::EndRule rule) {
    return Transaction().operation({.kind = OperationKind::kSetEnd,
                                    .rule = rule,
                                    .table = "t",
                                    .key = "a",
                                    .until = {.ms = ms, .is_wall = false}});
  };
  place.apply(Transaction().put("a", "1"));
  place.apply(end_in(1'000, value::EndRule::kAlways));
  const store::Reading reading(place.slot());
  value::Now before = kNow;
  before.elapsed = before.stamp = ElapsedMs(kElapsed - 100);
  Attempt attempt(reading, before);
  EXPECT_EQ(run(attempt, end_in(1'200, value::EndRule::kIfEarlier)), " #0");
  EXPECT_EQ(run(attempt, end_in(1'050, value::EndRule::kIfEarlier)), " #1");
  EXPECT_EQ(place.apply(attempt), " #1");
  EXPECT_EQ(place.contents().at("t/a"), "1 until " + std::to_string(kElapsed + 1'050));
}

TEST(Attempt, DoesNothingMoreWhenItsRoomIsSpent) {
  Place place;
  const std::string large(kValueBytesMax - 1, 'a');
  for (const char* key : {"a", "b", "c"}) place.apply(Transaction().put(key, large));
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  run(attempt, Transaction().append("a", "x"));
  run(attempt, Transaction().append("b", "x"));
  EXPECT_EQ(run(attempt, Transaction().append("c", "x")), "too large");
  EXPECT_EQ(run(attempt, Transaction().put("d", "1")), "too large");
  EXPECT_EQ(value_of(attempt.look("t", "d")), "-");
  attempt.undo();
  EXPECT_EQ(run(attempt, Transaction().put("d", "1")), " -");
}

TEST(Attempt, WhatIsBeingChangedEachTimeItLooksIsNotTheSame) {
  store::StoreSlot slot(std::make_unique<store::Store>(1));
  store::ChangeStamps& marks = slot.current().marks();
  marks.set_all(Revision(1));
  const store::Reading reading(slot);
  Attempt attempt(reading, kNow);
  attempt.size("t");
  EXPECT_TRUE(attempt.holds(store::Reading(slot)));
  slot.current().publish(Revision(1), LogIndex(1));
  marks.set_all(Revision(2));
  EXPECT_FALSE(attempt.holds(store::Reading(slot)));
}

TEST(Attempt, WhatLooksAtNothingNeverConflicts) {
  const auto puts = [](Attempt& attempt) {
    run(attempt, Transaction().put("a", "5").put_for("b", "6", 500));
    attempt.look("t", "a");  // its own
    run(attempt, Transaction().in("u").clear().put("c", "7"));
    attempt.look("u", "c");
  };
  EXPECT_TRUE(lasts(puts, Transaction().put("a", "2").erase("b").in("u").put("c", "1")));
}

TEST(Attempt, WhatHasNoEffectIsNotSent) {
  Place place;
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  EXPECT_EQ(run(attempt, Transaction().erase("a").get("a").end_in("a", 10)), " #0 - #0");
  EXPECT_TRUE(attempt.edits().empty());
  EXPECT_EQ(run(attempt, Transaction().put("a", "x").add("a", 1)), "not a number");
  EXPECT_TRUE(attempt.edits().empty());
  run(attempt, Transaction().put("a", "x"));
  attempt.undo();
  EXPECT_TRUE(attempt.edits().empty());
  EXPECT_EQ(value_of(attempt.look("t", "a")), "-");
}

TEST(Attempt, AWriteToTheOnlyKeyThatWasReadIsAConflict) {
  Place place;
  place.apply(Transaction().put("a", "1"));
  const store::Reading reading(place.slot());
  Attempt attempt(reading, kNow);
  EXPECT_EQ(run(attempt, Transaction().add("a", 1)), " #2");
  place.apply(Transaction().put("a", "10"));
  EXPECT_EQ(place.apply(attempt), "condition failed");
}

// ---- the same as in the log ----

class Chooser {
 public:
  explicit Chooser(uint64_t seed) : random_(seed) {}

  Transaction transaction() {
    Transaction transaction;
    if (random_.one_in(4)) condition(transaction.in(table()));
    for (uint64_t left = random_.between(1, 6); left > 0; --left) {
      transaction.in(table());
      if (random_.one_in(3)) {
        transaction.step(random_.one_in(8) ? value::Step::kAll : value::Step::kAlone);
      }
      operation(transaction);
    }
    return transaction;
  }
  Random& random() { return random_; }

 private:
  std::string table() { return std::string(1 + random_.below(2), 't'); }
  std::string key() { return std::to_string(random_.below(5)); }
  std::string value() { return random_.one_in(4) ? "x" : std::to_string(random_.below(100)); }

  void condition(Transaction& transaction) {
    random_.one_in(2) ? transaction.if_absent(key()) : transaction.if_present(key());
  }

  void operation(Transaction& transaction) {
    auto kind = static_cast<OperationKind>(random_.between(1, 18));
    if (kind == OperationKind::kClearAll && !random_.one_in(4)) kind = OperationKind::kGet;
    const std::string name = key();
    const std::string text = value();
    value::Operation part{.kind = kind};
    for (const value::Operand operand : value::row_of(kind).operands) {
      if (operand == value::Operand::kKey) part.key = name;
      if (operand == value::Operand::kValue) part.value = text;
      if (operand == value::Operand::kDelta) part.delta = 3;
      if (operand == value::Operand::kUntil) {
        part.until.ms = random_.one_in(5) ? -1 : static_cast<int64_t>(random_.below(1'000'000));
      }
      if (operand == value::Operand::kRule) {
        part.rule = static_cast<value::EndRule>(random_.below(value::kEndRules));
      }
    }
    in_its_table(transaction, part);
  }
  void in_its_table(Transaction& transaction, value::Operation& part) {
    const std::string name = table();
    if (part.kind != OperationKind::kClearAll) part.table = name;
    transaction.operation(part);
  }

  Random random_;
};

// Returns the first difference, or "" if there is none.
std::string play(uint64_t seed) {
  Chooser choose(seed);
  Place one(seed);
  Place other(seed + 1);
  for (int round = 0; round < 30; ++round) {
    const store::Reading reading(one.slot());
    Attempt attempt(reading, kNow);
    for (uint64_t left = choose.random().between(1, 5); left > 0; --left) {
      const Transaction transaction = choose.transaction();
      const std::string answers = run(attempt, transaction);
      const std::string expected = other.apply(transaction);
      if (answers != expected) {
        return std::string("answers ").append(answers).append(", not ").append(expected);
      }
    }
    if (one.apply(attempt) == "condition failed") return "a guard fails, and nothing came between";
    if (one.contents() != other.contents()) return "the contents";
  }
  return "";
}

TEST(Attempt, DoesWhatTheLogDoes) {
  const char* given = std::getenv("RAM_TEST_SEED");
  const uint64_t first = given == nullptr ? 1 : std::strtoull(given, nullptr, 10);
  const uint64_t count = given == nullptr ? 300 : 1;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    ASSERT_EQ(play(seed), "") << "replay: RAM_TEST_SEED=" << seed
                              << " machine_test --gtest_filter=Attempt.*";
  }
}

}  // namespace attempt_test
}  // namespace
}  // namespace ram::machine
