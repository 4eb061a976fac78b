// Cluster level 4 is frozen, like level 3 (level_three_test.cc): what records do differently from
// this level on, and that they do as before at level 3.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/load_table.h"
#include "machine/testing/golden_checks.h"
#include "machine/testing/level_three_operations.h"
#include "machine/testing/level_two_log.h"
#include "value/tables/import_mode.h"
#include "value/tables/once_table.h"
#include "value/tables/staged_table.h"

namespace ram::machine {
namespace {
namespace level_four_test {

using namespace machine::testing;

// They decide whether a record fails with "too many tables".
static_assert(kTablesMax == 65'536 && kLoadTable == "ram.load" && kFollowTable == "ram.import");

void raise_to(Transcript& log, Level level) {
  log.apply("level " + std::to_string(static_cast<int>(level)),
            encode_raise(Transcript::kOrigin, level, 1));
}

// Adds `count` entries to the stream `key`, and trims it in batches to `length`.
Transaction add_and_trim(const std::string& key, size_t count, size_t bytes, int64_t length,
                         int64_t limit = 10'000) {
  std::vector<Call> all(
      count, {value::kStreamAdd, key, {"f", std::string(bytes, 'v')}, value::kStreamAutoId});
  all.push_back(
      {value::kStreamTrim, key, {value::id_bytes({})}, value::kStreamTrimInBatches, length, limit});
  return calls(all);
}

// The record has another cluster, level and pace, which must not count.
void log_set_options(Transcript& log, const Machine& machine) {
  Parameters expected = machine.parameters();
  expected.failover_after = std::chrono::milliseconds(700);
  expected.voters_max = 3;
  expected.leases = false;
  expected.clock_drift_permille = 50;
  expected.owner_timeout = std::chrono::seconds(9);
  Parameters sent = expected;
  sent.found_anew({5, 6});
  sent.level = kLevelThree;
  sent.keeps_long_pace = true;
  log.apply("set options", encode_set_options(Transcript::kOrigin, sent));
  EXPECT_EQ(machine.parameters(), expected);
}

TEST(LevelFour, TheLogAndTheSnapshotAfterItAreGolden) {
  Node node(kLevelThree);
  Transcript log(node.machine());
  for (const Level level : {kLevelThree, kLevelFour}) {
    raise_to(log, level);
    log.run("new streams", {Transaction().clear_all()});
    log.run("a remainder of 4095 bytes", {add_and_trim("a", 2, 4'079, 1)});
    log.run("a remainder of 4096 bytes", {add_and_trim("b", 2, 4'080, 1)});
    log.run("a limit below a batch", {add_and_trim("c", 4, 5'000, 1, 2)});
    log.run("packed entries", {add_and_trim("d", 23, 200, 5), add_and_trim("d", 1, 200, 5)});
  }
  log_set_options(log, node.machine());
  expect_golden(golden_path("level-4-log.txt"), log.lines);
  expect_golden_snapshot("level-4-snapshot.txt", node.machine());

  store::Store store(2);
  EXPECT_EQ(load_golden("level-4-snapshot.txt", store)->digest(), node.machine().digest());
}

// If this fails for a new operation, that belongs to a new level, with its own golden log.
TEST(LevelFour, HasNoOperationOfItsOwn) {
  for (int number = 0; number <= UINT8_MAX; ++number) {
    EXPECT_NE(value::row_of(static_cast<OperationKind>(number)).since, kLevelFour) << number;
  }
}

TEST(LevelFour, RandomTransactionsAfterAnUpgradeHaveTheirGoldenEffect) {
  store::Store store(2);
  const std::unique_ptr<Machine> machine = load_golden("level-3-snapshot.txt", store);
  Transcript log(*machine);
  raise_to(log, kLevelFour);
  log.run("", {Transaction()
                   .operation(value::kImportOperation)
                   .in(std::string(value::kImportsTable))
                   .clear()});
  log.begin_measuring();
  log.end_round("the level rises, and import mode ends");
  const std::vector<ReleasedOperation> all = operations_up_to_level_three();
  Generator generator;
  for (const uint64_t words : {uint64_t{40}, uint64_t{2'000}}) {
    generator.words = words;
    for (const char family : std::string_view("hsnzlxxbp")) {
      log_random(log, generator, all, family, 80);
      log.end_round(std::string("keys ") + family + ", " + std::to_string(words) + " words");
    }
  }
  log_long_stream(log);
  log.end_round("a long stream");
  for (const size_t bytes : {size_t{20}, size_t{200}, size_t{5'000}}) {
    log.run("", {add_and_trim("trimmed " + std::to_string(bytes), 9, bytes, 2)});
  }
  log.end_round("trims in batches");
  store.check_invariants();
  expect_golden(golden_path("level-4-random.txt"), log.rounds);
}

TEST(LevelFour, OnlyTheTablesOfClientsCountTowardsTheLimit) {
  Node node(kLevelThree);
  const auto fits = [&node](std::string_view table) {
    return node.run(Transaction().in(std::string(table)).put("k", "v")) != "too many tables";
  };
  EXPECT_TRUE(fits(value::kOnceTable));
  Transaction all;
  for (size_t i = 1; i < kTablesMax; ++i) all.in(std::to_string(i)).put("k", "v");
  node.run(all);
  EXPECT_FALSE(fits("last"));
  EXPECT_FALSE(fits(kLoadTable));

  ASSERT_TRUE(node.apply(encode_raise(Transcript::kOrigin, kLevelFour, 1)));
  EXPECT_TRUE(fits("last"));
  EXPECT_FALSE(fits("one more"));
  EXPECT_TRUE(fits(kLoadTable));
  EXPECT_TRUE(fits(kFollowTable));
  EXPECT_TRUE(fits(value::kStagedTable));
  node.run(Transaction().in(std::string(kLoadTable)).clear());
  EXPECT_FALSE(fits("one more"));

  const Tables& tables = node.machine().tables();
  EXPECT_TRUE(tables.has_room(131'072 - tables.count(), 0, kLevelFour));
  EXPECT_FALSE(tables.has_room(131'073 - tables.count(), 0, kLevelFour));

  store::Store store(2);
  StateLoader loader(store);
  for (const std::string& piece : pieces_of(*node.machine().freeze(1 << 20))) {
    ASSERT_EQ(loader.add(piece).message(), "");
  }
  ASSERT_TRUE(loader.complete());
  EXPECT_EQ(loader.take()->tables().count(), kTablesMax + 3);
}

}  // namespace level_four_test
}  // namespace
}  // namespace ram::machine
