// Cluster level 2 is frozen: the bytes of its records and snapshots, and what applying a record
// does. Nodes of different versions apply the same log, so they must agree on every reply and
// digest. The files in golden/ hold what the first release did (docs/formats/README.md).
#include <memory>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "machine/testing/golden_checks.h"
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

// One machine applies the log for all tests.
struct Applied {
  Applied() {
    log.apply("raise", encode_raise(Transcript::kOrigin, kLevelTwo, 0x0807060504030201));
    log.apply("silence", encode_silence(NodeId(8)));
    log_level_two(log, node.machine());
  }

  Node node;
  Transcript log{node.machine()};
};

Applied& applied() {
  static Applied instance;
  return instance;
}

TEST(LevelTwo, TheLogHasItsGoldenBytesRepliesAndDigests) {
  expect_golden(golden_path("level-2-log.txt"), applied().log.lines);
}

// If this fails for a new operation or flag, that belongs to a new level, with its own golden log.
TEST(LevelTwo, TheGoldenLogHasEveryOperationAndFlag) {
  expect_every_operation("level-2-log.txt", kLevelTwo, kLevelTwoOperations);
}

TEST(LevelTwo, TheSnapshotAfterTheLogHasItsGoldenItems) {
  const SnapshotItems golden =
      expect_golden_snapshot("level-2-snapshot.txt", applied().node.machine());
  EXPECT_EQ(golden.kinds, (std::set{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}));
  // A key order is never inline.
  EXPECT_EQ(golden.types, (std::set{0, 1, 2, 3, 4, 6, 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16}));
}

TEST(LevelTwo, TheGoldenSnapshotLoadsAndRandomTransactionsHaveTheirGoldenEffect) {
  store::Store store(2);
  StateLoader loader(store);
  for (const std::string& piece : golden_pieces("level-2-snapshot.txt"))
    ASSERT_EQ(loader.add(piece).message(), "");
  ASSERT_TRUE(loader.complete());
  const std::unique_ptr<Machine> machine = loader.take();
  EXPECT_EQ("  digest " + std::to_string(machine->digest()),
            golden_lines(golden_path("level-2-log.txt")).back());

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

}  // namespace level_two_test
}  // namespace
}  // namespace ram::machine
