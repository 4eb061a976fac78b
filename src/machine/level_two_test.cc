// The operations of level 2 are frozen: the bytes of their records, and what applying them does.
// Nodes of different versions apply the same log, so they must agree on every reply and digest. The
// files in golden/ hold what ram 0.9.0 does at level 3 (docs/formats/README.md).
//
// The two snapshots here have values that levels 0 to 2 built. A stored snapshot can have such
// values for ever, although no record builds some of them any more.
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "machine/testing/golden_checks.h"
#include "machine/testing/level_three_operations.h"
#include "machine/testing/level_two_log.h"
#include "tree/draft.h"

namespace ram::machine {
namespace {
namespace level_two_test {

using namespace machine::testing;

// Limits that decide what a record does, and that no golden record reaches.
static_assert(kTablesMax == 65'536 && kTransactionParts == 1'048'576);
static_assert(kRecordWorkBytesMax == size_t{256} << 20 && kValueBytesMax == size_t{16} << 20);
static_assert(value::kGuardedRowsMax == 10'000 && value::kStreamDeliveryEntriesMax == 10'000);
static_assert(value::kStreamDeliveryBytesMax == size_t{8} << 20);
static_assert(tree::Draft::kEagerCutMax == 1'024);

TEST(LevelTwo, TheLogHasItsGoldenBytesRepliesAndDigests) {
  Node node(kLevelThree);
  Transcript log(node.machine());
  log.apply("raise", encode_raise(Transcript::kOrigin, kLevelThree, 0x0807060504030201));
  log.apply("silence", encode_silence(NodeId(8)));
  log_level_two(log, node.machine());
  expect_golden(golden_path("level-2-log.txt"), log.lines);
}

// If this fails for a new operation or flag, that belongs to a new level, with its own golden log.
TEST(LevelTwo, TheGoldenLogHasEveryOperationAndFlag) {
  expect_every_operation("level-2-log.txt", kLevelTwo, kLevelTwoOperations);
}

TEST(LevelTwo, TheGoldenSnapshotIsWrittenAsItWasRead) {
  store::Store store(2);
  const std::unique_ptr<Machine> machine = load_golden("level-2-snapshot.txt", store);
  const SnapshotItems golden = expect_golden_snapshot("level-2-snapshot.txt", *machine);
  EXPECT_EQ(golden.kinds, (std::set{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}));
  // A key order is never inline.
  EXPECT_EQ(golden.types, (std::set{0, 1, 2, 3, 4, 6, 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16}));
}

TEST(LevelTwo, RandomTransactionsOnTheGoldenSnapshotHaveTheirGoldenEffect) {
  store::Store store(2);
  const std::unique_ptr<Machine> machine = load_golden("level-2-snapshot.txt", store);
  Transcript log(*machine);
  log.begin_measuring();
  Generator generator;
  log.lines.clear();
  for (const uint64_t words : {uint64_t{20}, uint64_t{2'000}}) {
    for (const char family : std::string_view("hszlxxbp")) {
      generator.words = words;
      log_random(log, generator, kLevelTwoOperations, family, 120);
      log.end_round(std::string("keys ") + family + ", " + std::to_string(words) + " words");
    }
  }
  log_long_stream(log);
  log.end_round("a long stream");
  log_growing_hyperloglog(log);
  log.end_round("a growing HyperLogLog");
  for (uint32_t flags = 0; flags < 32; flags += 2) {
    log.run("", {calls({{value::kSortedSetAdd, "same", {score(1), "m"}},
                        {value::kSortedSetIncrement, "same", {score(0), "m"}, flags}})});
  }
  log.end_round("conditions on a score that stays the same");
  expect_golden(golden_path("level-2-random.txt"), log.rounds);
  store.check_invariants();
}

// ---- values that level 3 would store in another form ----

struct OldValue {
  std::string_view key;
  std::string_view families;  // of the operations that are meant for it
  bool is_tree;
  std::string_view what;
};

constexpr OldValue kOldValues[] = {
    {"b0", "bp", false, "a string above 16 KiB without pages"},
    {"b1", "bp", false, "the same with a TTL"},
    {"n0", "sn", false, "48 integers that are not packed"},
    {"n1", "sn", true, "400 integers in a tree"},
    {"z0", "z", true, "a short sorted set in a tree"},
    {"x0", "x", false, "a stream whose consumer counts as active, but has read nothing"},
    {"x1", "x", true, "the same in a tree, with entries that are not packed"}};

// Each operation that can name `old`, without flags and with each flag.
std::vector<Transaction> each_operation_on(const OldValue& old, Generator& generator) {
  std::vector<Transaction> all;
  for (uint8_t number = 1; number <= 23; ++number) {
    const auto kind = static_cast<OperationKind>(number);
    if (!value::names_key(kind)) continue;
    all.push_back(Transaction().operation({.kind = kind,
                                           .table = "t",
                                           .key = old.key,
                                           .value = "7",
                                           .delta = 1,
                                           .until = {.ms = 9'000},
                                           .owner = 1}));
  }
  all.push_back(calls({{value::kCapture, std::string(old.key)},
                       {value::kLift, std::string(old.key)},
                       {value::kPlace, "renamed"}}));
  for (const ReleasedOperation& released : operations_up_to_level_three()) {
    if (old.families.find(released.family) == std::string_view::npos) continue;
    for (const uint32_t flag : {0U, 2U, 4U, 8U, 16U, 32U}) {
      if ((released.flags & flag) != flag) continue;
      for (const uint64_t repeats : {1U, 2U, 40U}) {
        generator.append(all.emplace_back(), released,
                         {.flags = flag, .table = "t", .key = old.key}, repeats);
      }
    }
  }
  return all;
}

// An edit may change the form of a value, so each operation starts from the snapshot.
TEST(OldValues, EveryOperationOnThemHasItsGoldenEffect) {
  store::Store store(2);
  const std::unique_ptr<Machine> machine = load_golden("old-values-snapshot.txt", store);
  Transcript all(*machine);
  Generator generator;
  generator.words = 500;
  generator.wall = all.wall();
  for (const OldValue& old : kOldValues) {
    const store::Entry* const entry = store.find(*store.find_table("t"), store.key(old.key));
    ASSERT_NE(entry, nullptr) << old.what;
    EXPECT_EQ(entry->is_tree(), old.is_tree) << old.what;
    for (const Transaction& transaction : each_operation_on(old, generator)) {
      store::Store copy(3);
      const std::unique_ptr<Machine> fresh = load_golden("old-values-snapshot.txt", copy);
      Transcript log(*fresh);
      log.run("", {transaction});
      copy.check_invariants();
      all.lines.insert(all.lines.end(), log.lines.begin(), log.lines.end());
    }
    all.end_round(std::string(old.what));
  }
  expect_golden(golden_path("old-values.txt"), all.rounds);
}

}  // namespace level_two_test
}  // namespace
}  // namespace ram::machine
