// Cluster level 5 is frozen, like level 4 (level_four_test.cc): what records do differently from
// this level on, the new snapshot item, and that level 4 has neither.
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "machine/testing/golden_checks.h"
#include "machine/testing/level_three_operations.h"
#include "machine/testing/level_two_log.h"
#include "value/tables/import_mode.h"

namespace ram::machine {
namespace {
namespace level_five_test {

using namespace machine::testing;

constexpr int kStampItem = 12;

void raise_to(Transcript& log, Level level) {
  log.apply("level " + std::to_string(static_cast<int>(level)),
            encode_raise(Transcript::kOrigin, level, 1));
}

// At level 5, these floors are above, below and equal to the revision.
void log_revision_floors(Transcript& log) {
  for (const uint64_t floor : {50U, 20U, 53U}) {
    log.apply("a revision floor of " + std::to_string(floor) + ", without shards",
              encode_set_shard(Transcript::kOrigin, {.revision_floor = Revision(floor)}));
    log.run("the next write", {Transaction().put("key", std::to_string(floor))});
  }
}

// Applies a record of a leader whose clock is behind, and returns its stamp.
WallMs apply_earlier_stamp(Node& node) {
  const auto stamp = static_cast<WallMs>(static_cast<int64_t>(node.machine().time()) - 5'000);
  std::string record = encode_close_session(NodeId(9));
  stamp_record(record, stamp, node.machine().elapsed());
  EXPECT_TRUE(node.apply(record));
  return stamp;
}

TEST(LevelFive, TheLogAndTheSnapshotAfterItAreGolden) {
  Node node(kLevelFour);
  Transcript log(node.machine());
  raise_to(log, kLevelFour);
  log_revision_floors(log);
  EXPECT_EQ(node.machine().revision().value, 3U);
  apply_earlier_stamp(node);
  EXPECT_FALSE(SnapshotItems(pieces_of(*node.machine().freeze(2'000))).kinds.contains(kStampItem));

  raise_to(log, kLevelFive);
  log_revision_floors(log);
  EXPECT_EQ(node.machine().revision().value, 55U);
  const WallMs stamp = apply_earlier_stamp(node);
  expect_golden(golden_path("level-5-log.txt"), log.lines);
  const SnapshotItems golden = expect_golden_snapshot("level-5-snapshot.txt", node.machine());
  ASSERT_TRUE(golden.kinds.contains(kStampItem));

  store::Store store(2);
  const std::unique_ptr<Machine> loaded = load_golden("level-5-snapshot.txt", store);
  EXPECT_EQ(loaded->digest(), node.machine().digest());
  EXPECT_EQ(loaded->time(), node.machine().time());
  EXPECT_EQ(loaded->stamps().last, stamp);
}

// If this fails for a new operation, that belongs to a new level, with its own golden log.
TEST(LevelFive, HasNoOperationOfItsOwn) {
  for (int number = 0; number <= UINT8_MAX; ++number) {
    EXPECT_NE(value::row_of(static_cast<OperationKind>(number)).since, kLevelFive) << number;
  }
}

TEST(LevelFive, RandomTransactionsAfterAnUpgradeHaveTheirGoldenEffect) {
  store::Store store(2);
  const std::unique_ptr<Machine> machine = load_golden("level-3-snapshot.txt", store);
  Transcript log(*machine);
  raise_to(log, kLevelFive);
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
  store.check_invariants();
  expect_golden(golden_path("level-5-random.txt"), log.rounds);
}

}  // namespace level_five_test
}  // namespace
}  // namespace ram::machine
