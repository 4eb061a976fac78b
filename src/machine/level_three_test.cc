// Cluster level 3 is frozen, like the operations of level 2 (level_two_test.cc). Its golden log
// continues a snapshot of what level 2 built, as the log of an upgraded cluster does.
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "machine/testing/golden_checks.h"
#include "machine/testing/level_three_operations.h"
#include "machine/testing/level_two_log.h"
#include "value/collections/field_ttl.h"
#include "value/strings/bit_operations.h"
#include "value/tables/import_mode.h"
#include "value/tables/staged_table.h"

namespace ram::machine {
namespace {
namespace level_three_test {

using namespace machine::testing;

// Limits that decide what a record does, and that no golden record reaches.
static_assert(value::kStreamTrimSkippedMax == 100'000 && value::kStreamTrimRunsMax == 10'000);
static_assert(kShardsMax == 64 && kShardNameBytesMax == 64);

std::string id(int64_t ms) {
  return value::id_bytes({static_cast<uint64_t>(ms), 0});
}

// From -2 on. With `scored`, each follows a score.
Strings numbers(size_t count, bool scored = false) {
  Strings words;
  for (size_t i = 0; i < count; ++i) {
    if (scored) words.push_back(score(0));
    words.push_back(std::to_string(static_cast<int>(i) - 2));
  }
  return words;
}

std::string deadline(const Transcript& log, int64_t ms) {
  return value::with_deadline({ElapsedMs(log.elapsed() + ms), WallMs(log.wall() + ms)}, {});
}

// ---- the log ----

void log_each_new_operation(Transcript& log) {
  Generator generator;
  for (const ReleasedOperation& released : kLevelThreeOperations) {
    if (released.family == '?') continue;
    const std::string name(value::row_of(static_cast<OperationKind>(released.number)).name);
    for (const uint32_t flag : {0U, 2U, 4U, 8U, 16U, 32U, 64U, 128U}) {
      if ((released.flags & flag) != flag) continue;
      reset_keys(log, released.family);
      generator.wall = log.wall();
      generator.elapsed = log.elapsed();
      const Strings ttls = {"1", "due", deadline(log, -1), "2", "later", deadline(log, 3)};
      Transaction both;
      for (const char form : {'0', '1'}) {
        const std::string key{released.family, form};
        if (released.family == 'h')
          both = calls({{value::kFillHashWithTtls, key, ttls}}, both.step());
        generator.append(both.step(), released, {.flags = flag, .table = "t", .key = key}, 3);
      }
      log.run(name + ", flag " + std::to_string(flag), {both});
    }
  }
}

void log_new_thresholds(Transcript& log) {
  for (const size_t more : {size_t{0}, size_t{1}}) {
    const std::string n = std::to_string(more);
    const std::vector<Call> all = {
        {value::kFillHashWithTtls, "ttls" + n, {"f", filler(1'002 + more), deadline(log, 9'000)}},
        {value::kSortedSetAdd, "long zset" + n, {score(1), filler(4'084 + more)}},
        {value::kSortedSetAdd, "many scores" + n, numbers(128 + more, true)},
        {value::kSetAdd, "few numbers" + n, numbers(16 + more)},
        {value::kSetAdd, "n" + n, numbers(512 + more)}};
    for (const Call& call : all) {
      log.run("at a threshold: " + call.key, {calls({call, {value::kCapture, call.key}})});
    }
  }
  log.run("a set stays unpacked",
          {calls({{value::kSetAdd, "n", numbers(32), 0, 0, 1}, {value::kCapture, "n"}})});
  for (const std::string member : {"-128", "128", "32768", "-9223372036854775808", "-0"}) {
    log.run("a set of numbers gets " + member, {calls({{value::kSetAdd, "n", {member}},
                                                       {value::kSetErase, "n", {member}},
                                                       {value::kCapture, "n"}})});
  }
  for (const size_t size : {128U, 129U, 2'000U, 16'384U, 16'385U}) {
    log.run("a string of " + std::to_string(size), {Transaction().put("copy", filler(size))});
    log.run("the work of a TTL", {Transaction().end_in("copy", 9'000)});
    log.run("the work of an edit", {calls({{value::kPatch, "copy", {"y"}}})});
  }
}

void log_packed_entries(Transcript& log) {
  const auto add = [](const std::string& key, const Strings& fields) {
    return Call{value::kStreamAdd, key, fields, value::kStreamAutoId};
  };
  std::vector<Call> all = {add("packed", {"f", filler(1'100)}), add("names", {"f", filler(1'100)})};
  for (const std::string text :
       {"", "0", "-1", "01", "9223372036854775807", "9223372036854775808"}) {
    all.push_back(add("packed", {"f", text, "g", "7"}));
  }
  for (const size_t size : {4'092U, 4'093U}) all.push_back(add("packed", {"f", filler(size)}));
  for (const std::string& name : numbers(31)) all.push_back(add("packed", {name, "v"}));
  for (const size_t size : {2'045U, 2'044U}) all.push_back(add("names", {filler(size), "v"}));
  log.run("entries within and beyond the limits of packing", {calls(all)});
  const auto run = [&log](const std::string& title, const Call& call) {
    log.run(title, {calls({call})});
  };
  run("a group", {value::kStreamCreateGroup, "packed", {"g", id(0)}});
  run("packed entries are read", {value::kStreamDeliver, "packed", {"g", "c", ""}, 0, 99, 99'999});
  run("a read finds nothing", {value::kStreamDeliver, "packed", {"g", "idle", ""}, 0, 1, 99});
  run("a claim finds nothing", {value::kStreamAutoClaim, "packed", {"g", "c", ""}, 0, 999, 1});
  run("a new consumer", {value::kStreamCreateConsumer, "packed", {"g", "new"}});
  run("a released entry", {value::kStreamRelease,
                           "packed",
                           {"g", id(1)},
                           value::kStreamForce | value::kStreamEvenDeleted});
  run("an invalid id", {value::kStreamDelete, "packed", {"g", ""}});
  run("a deleted id", {value::kStreamSetLastId, "names", {id(INT64_MAX), id(INT64_MAX)}, 0, -1});
  run("a last id below it",
      {value::kStreamSetLastId, "names", {id(INT64_MAX - 1), id(0)}, 0, -1, 1});
}

void log_bit_operations(Transcript& log) {
  log.run("a short and a paged string",
          {Transaction().put("b0", "abc").erase("b1").append("b1", filler(17'000))});
  const auto combine = [](const std::string& first, int64_t how, const std::string& second,
                          int64_t bytes_max) {
    return calls({{value::kCombineBits, first},
                  {value::kCombineBits, second, {}, 0, how},
                  {value::kStoreBits, "bits", {}, 0, bytes_max},
                  {value::kCapture, "bits"}},
                 Transaction().put_for("bits", "old", 9'000));
  };
  for (int64_t how = 0; how <= 4; ++how) {
    log.run("bit operation " + std::to_string(how),
            {combine("b1", how, "b0", 17'000), combine("b0", how, "b1", 17'000),
             combine("b0", how, "absent", 3)});
  }
  log.run(
      "a long result, a wrong kind, and an empty result",
      {combine("b0", 0, "b0", 2), combine("b0", 0, "h0", 3), combine("absent", 0, "absent", 0)});
}

void log_ttls(Transcript& log) {
  Transaction later;
  later.operation(
      {.kind = OperationKind::kPutUntil,
       .table = "t",
       .key = "paused",
       .until = {.ms = log.elapsed() + 900, .is_same = true, .same_wall_ms = log.wall() + 100}});
  later.operation({.kind = OperationKind::kSetEnd,
                   .rule = value::EndRule::kIfLater,
                   .table = "t",
                   .key = "paused",
                   .until = {.ms = log.wall() + 500, .is_wall = true}});
  log.run("an expiry is later only by its wall time", {later});
  Transaction owned =
      calls({{value::kFillHashWithTtls, "owned", {"f", "v", deadline(log, -1), "g", "v", ""}}});
  owned.operation({.kind = OperationKind::kOwn, .table = "t", .key = "owned", .owner = 5});
  log.run("an ephemeral hash loses a field",
          {owned, calls({{value::kExpireFields, "owned", {"f"}}})});
  log.run("keys are created and removed", {Transaction().put("brief", "v").erase("brief"),
                                           Transaction().in("new").put("brief", "v").clear()});
  log.run("a staged value",
          {Transaction().in(std::string(value::kStagedTable)).put_for("name", "v", 9'000)});
}

Transaction importing() {
  return Transaction().operation(value::kImportOperation).in("i");
}

void log_import(Transcript& log, const Machine& machine) {
  log.run("import mode begins", {importing().in(std::string(value::kImportsTable)).put("i", "")});
  log.run("an import with an expiry in the past",
          {importing()
               .operation({.kind = OperationKind::kPutUntil,
                           .table = "i",
                           .key = "k",
                           .until = {.ms = 1, .is_wall = true}})
               .with(OperationKind::kEndTime, "k")});
  for (const Transaction& refused : {Transaction().in("i").step().erase("k"),
                                     Transaction().clear_all(), importing().step().add("k", 1),
                                     importing().put("a", "").step(Step::kPortion).put("b", "")}) {
    log.run("a write fails in import mode", {refused});
  }
  log.run("import mode removes nothing",
          {Transaction().in("i").operation({.kind = OperationKind::kRemove,
                                            .table = "i",
                                            .key = "k",
                                            .revision = machine.revision()})});
}

// level-3-shards.txt has a stop and a fork. The last replies stay in the snapshot.
void log_shard(Transcript& log, const Machine& machine) {
  const ClusterId cluster = machine.parameters().cluster;
  const ShardRow other{
      "c", 9, {1, 2}, {3, 4}, {Revision(5), LogIndex(6)}, NodeId(9), {{NodeId(9), 1, "h:1", "h:2"}},
      99,  3};
  ShardSelf self{{8, 9}, "a",    kAllSlots,
                 "c",    {6, 7}, cluster,
                 true,   {},     ShardSplit{"b", 8'192, {5, 6}, {{NodeId(11), "b1"}}, other}};
  self.epoch = 2;
  const auto enter = [&](ShardState state) {
    self.state = state;
    log.apply(
        "set shard: " + std::string(shard_state_name(state)),
        encode_set_shard(Transcript::kOrigin, {machine.shards().self_revision, self, {other}, {}}));
  };
  for (const ShardState state :
       {ShardState::kStopped, ShardState::kWaiting, ShardState::kDoubt, ShardState::kGranted}) {
    enter(state);  // the ordered tables prevent the stop
    log.run("writes to the slots 5061 and 12182, and to tables",
            {Transaction().put("bar", "").put("foo{bar}", ""), Transaction().step().put("foo", ""),
             Transaction().if_absent("foo").get("bar"),
             Transaction().with(OperationKind::kExpire, "foo"),
             Transaction().operation({.kind = OperationKind::kPublishSharded, .key = "foo"}),
             Transaction().in("new").clear(), Transaction().in("i").put("bar", ""),
             Transaction().in(std::string(kShardsTable)).erase("foo")});
  }
  self.split.reset();
  enter(ShardState::kServing);

  const auto merge = [&](const std::string& title, const ShardMap& rows) {
    log.apply(title, encode_set_shard(Transcript::kOrigin,
                                      {machine.shards().self_revision, {}, rows, {}}));
  };
  const auto row = [](const std::string& name, uint16_t first, uint64_t epoch) {
    return ShardRow{
        .name = name, .first = first, .split_id = {1, first}, .end = 200, .epoch = epoch};
  };
  merge("a superseded row is ignored", {row("d", 98, 2)});
  merge("rows of the same epoch, or beyond the range, are added",
        {row("d", 98, 3), row("e", 200, 2)});
  EXPECT_EQ(machine.shards().map.size(), 3U);
  merge("a higher epoch replaces a row, and supersedes another", {row("c", 9, 4)});
  EXPECT_EQ(machine.shards().map, (ShardMap{row("c", 9, 4), row("e", 200, 2)}));
}

TEST(LevelThree, TheLogAndTheSnapshotAfterItAreGolden) {
  store::Store store(1);
  const std::unique_ptr<Machine> machine = load_golden("level-2-snapshot.txt", store);
  Transcript log(*machine);
  log.apply("raise, with the long read lease",
            encode_raise(Transcript::kOrigin, kLevelThree, 1, true));
  log.apply("silence", encode_silence(NodeId(8)));
  log.begin_measuring();
  log_each_new_operation(log);
  log_new_thresholds(log);
  log_packed_entries(log);
  log_bit_operations(log);
  log_ttls(log);
  log.end_measuring();
  log_import(log, *machine);
  log_shard(log, *machine);
  expect_golden(golden_path("level-3-log.txt"), log.lines);
  expect_golden_snapshot("level-3-snapshot.txt", *machine);
}

// If this fails for a new operation or flag, that belongs to a new level, with its own golden log.
TEST(LevelThree, TheGoldenLogHasEveryOperationAndFlag) {
  expect_every_operation("level-3-log.txt", kLevelThree, kLevelThreeOperations);
}

// ---- hashes of longer logs ----

// Trims and deletions among the pending entries of two groups.
void log_acknowledged_runs(Transcript& log, Generator& generator) {
  const std::string key = "runs";
  std::vector<Call> all;
  for (int64_t ms = 1; ms <= 600; ++ms) all.push_back({value::kStreamAdd, key, {"f", "v"}, 0, ms});
  for (const std::string group : {"a", "b"})
    all.push_back({value::kStreamCreateGroup, key, {group, id(0)}});
  log.run("", {calls(all)});
  for (int64_t round = 0; round < 60; ++round) {
    const std::string group = round % 2 == 0 ? "a" : "b";
    const auto ids = [&](int count) {
      Strings words = {group};
      while (count-- > 0) words.push_back(id(generator.within({round * 8, round * 10 + 20})));
      return words;
    };
    const auto flags = static_cast<uint32_t>(2 * generator.below(8));
    log.measures_work = round % 8 == 0;
    log.run("", {calls({{value::kStreamDeliver, key, {group, "c", ""}, 0, 20, 9'999},
                        {value::kStreamAcknowledge, key, ids(20)},
                        {value::kStreamRelease, key, ids(3), flags, 0, -1},
                        {value::kStreamDelete, key, ids(3), flags},
                        {value::kStreamTrimByGroups, key, {id(0)}, flags & 6U, 0, 5},
                        {value::kStreamAutoClaim, key, {group, "d", ""}, 0, 999, 2}})});
  }
}

TEST(LevelThree, TheGoldenSnapshotLoadsAndRandomTransactionsHaveTheirGoldenEffect) {
  store::Store store(2);
  const std::unique_ptr<Machine> machine = load_golden("level-3-snapshot.txt", store);
  EXPECT_EQ("  digest " + std::to_string(machine->digest()),
            golden_lines(golden_path("level-3-log.txt")).back());
  EXPECT_TRUE(machine->parameters().keeps_long_pace);
  EXPECT_EQ(store.served_slots(), (ServedSlots{kAllSlots, ShardState::kServing}));

  Transcript log(*machine);
  const Transaction expire = Transaction().in("i").with(OperationKind::kExpire, "k");
  log.run("", {expire, importing().in(std::string(value::kImportsTable)).clear(), expire});
  log.begin_measuring();
  log.end_round("import mode ends");
  const std::vector<ReleasedOperation> all = operations_up_to_level_three();
  Generator generator;
  for (const uint64_t words : {uint64_t{40}, uint64_t{2'000}}) {
    generator.words = words;
    for (const char family : std::string_view("hsnzlxxbp")) {
      log_random(log, generator, all, family, 80);
      log.end_round(std::string("keys ") + family + ", " + std::to_string(words) + " words");
    }
    log_random(log, generator, kLevelThreeOperations, 'h', 80);
    log.end_round("field TTLs, " + std::to_string(words) + " words");
  }
  log_long_stream(log);
  log.end_round("a long stream");
  log_growing_hyperloglog(log);
  log.end_round("a growing HyperLogLog");
  log_acknowledged_runs(log, generator);
  log.end_round("runs of acknowledged entries");
  store.check_invariants();

  testing::Node empty(kLevelThree);
  Transcript again(empty.machine());
  again.rounds = log.rounds;
  again.apply("", encode_raise(Transcript::kOrigin, kLevelThree, 1));
  log_level_two(again, empty.machine());
  again.end_round("the transactions of level-2-log.txt in a new cluster");
  expect_golden(golden_path("level-3-random.txt"), again.rounds);
}

}  // namespace level_three_test
}  // namespace
}  // namespace ram::machine
