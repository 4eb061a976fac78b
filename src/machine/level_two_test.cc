// Cluster level 2 is frozen: the bytes of its records and snapshots, and what applying a record
// does. Nodes of different versions apply the same log, so they must agree on every reply and
// digest. The files in golden/ hold what the first release did (docs/formats/README.md).
#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "machine/testing/level_two_operations.h"
#include "machine/testing/transcript.h"
#include "tree/draft.h"
#include "value/collections/hash.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/patch.h"
#include "value/strings/value_condition.h"
#include "value/tables/function_tables.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {
namespace level_two_test {

using testing::Generator;
using testing::kLevelTwoOperations;
using testing::ReleasedOperation;
using testing::Transaction;
using testing::Transcript;
using value::OperationKind;
using value::Step;
using Strings = std::vector<std::string>;

std::string golden_path(const std::string& name) {
  return RAM_SOURCE_DIR "/src/machine/golden/" + name;
}

// Limits that decide what a record does, and that no golden record reaches.
static_assert(kTablesMax == 65'536 && kTransactionParts == 1'048'576);
static_assert(kRecordWorkBytesMax == size_t{256} << 20 && kValueBytesMax == size_t{16} << 20);
static_assert(value::kGuardedRowsMax == 10'000 && value::kStreamDeliveryEntriesMax == 10'000);
static_assert(value::kStreamDeliveryBytesMax == size_t{8} << 20);
static_assert(tree::Draft::kEagerCutMax == 1'024);

struct Call {
  OperationKind kind;
  std::string key = {};
  Strings words = {};
  uint32_t flags = 0;
  int64_t delta = 0;
  int64_t second = 0;
  Step step = Step::kSame;
};

Transaction calls(const std::vector<Call>& all, Transaction transaction = {},
                  std::string_view table = "t") {
  for (const Call& call : all) {
    value::ArgumentWriter arguments;
    for (const std::string& word : call.words) arguments.add(word);
    transaction.operation(arguments.in({.kind = call.kind,
                                        .step = call.step,
                                        .flags = call.flags,
                                        .table = table,
                                        .key = call.key,
                                        .delta = call.delta,
                                        .second = call.second}));
  }
  return transaction;
}

std::string filler(size_t bytes) {
  return std::string(bytes, 'x');
}
std::string score(double number) {
  return value::score_bytes(number);
}

// ---- the log ----

// Gives the key 0 of a family a short value, and the key 1 a tree or a dense HyperLogLog.
void reset_keys(Transcript& log, char family) {
  Transaction all;
  for (const bool is_large : {false, true}) {
    const std::string key{family, is_large ? '1' : '0'};
    const std::string last = is_large ? filler(1'100) : "x";
    const int64_t wall = log.wall();
    const std::map<char, std::vector<Call>> by_family = {
        {'h', {{value::kHashSet, key, {"3", "1", "1", "b", "2", "-7", "5", "", "9", last}}}},
        {'s', {{value::kSetAdd, key, {"3", "1", "2", "5", "7", last}}}},
        {'z',
         {{value::kSortedSetAdd,
           key,
           {score(3), "3", score(1), "1", score(1), "2", score(5.5), "5", score(7), last}}}},
        {'l', {{value::kListPush, key, {last, "1", "2", "1", "3", "5", "1", "7"}}}},
        {'x',
         {{value::kStreamAdd, key, {"f", last}, 0, wall - 3},
          {value::kStreamAdd, key, {"f", "1"}, 0, wall - 2},
          {value::kStreamAdd, key, {"f", "2"}, 0, wall - 2, 1},
          {value::kStreamAdd, key, {"f", "3"}, 0, wall - 1},
          {value::kStreamCreateGroup, key, {"a", value::id_bytes({})}},
          {value::kStreamDeliver, key, {"a", "a", ""}, 0, 3, 9'999}}},
        {'b', {{value::kPatch, key, {"1"}, 0, is_large ? 17'000 : 0}}},
        {'p', {{value::kRaiseRegisters, key, {is_large ? "\1\1\50" : "\1\1\5"}}}}};
    all = calls(by_family.at(family), all.erase(key));
  }
  log.run(std::string("reset the keys ") + family, {all});
}

// Each operation without flags and with each flag, on both forms of its kind of value.
void log_each_operation(Transcript& log) {
  Generator generator;
  for (const ReleasedOperation& released : kLevelTwoOperations) {
    if (released.family == '?') continue;
    reset_keys(log, released.family);
    const std::string name(value::row_of(static_cast<OperationKind>(released.number)).name);
    for (const uint32_t flag : {0U, 2U, 4U, 8U, 16U, 32U}) {
      if ((released.flags & flag) != flag) continue;
      generator.wall = log.wall();
      Transaction both;
      for (const char form : {'0', '1'}) {
        const std::string key{released.family, form};
        generator.append(both.step(), released, {.flags = flag | 1U, .table = "t", .key = key}, 2);
      }
      log.run(name + ", flag " + std::to_string(flag), {both});
    }
  }
}

void log_thresholds(Transcript& log) {
  for (const size_t more : {size_t{0}, size_t{1}}) {
    const std::string n = std::to_string(more);
    log.run("collections and a string at their thresholds, plus " + n,
            {calls({{value::kHashSet, "hash" + n, {"f", filler(1'018 + more)}},
                    {value::kSetAdd, "set" + n, {filler(1'020 + more)}},
                    {value::kSortedSetAdd, "zset" + n, {score(1), filler(1'012 + more)}},
                    {value::kListPush, "list" + n, {filler(1'020 + more)}}},
                   Transaction().append("string" + n, filler(16'384 + more)))});
  }
  log.run("trees stay trees, and a put is never paged",
          {calls({{value::kListSet, "list1", {"short"}}, {value::kCapture, "list1"}},
                 Transaction().put("whole", filler(20'000)))});
  log.run("a paged string is read, extended and replaced",
          {Transaction().get("string1").append("string1", "y").append("whole", "y"),
           Transaction().add("string1", 1), Transaction().exchange("whole", "1")});
}

void log_scores(Transcript& log) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  for (const std::string key : {"zset", "zset1"}) {
    std::vector<Call> sums;
    for (const double add : {-0.0, 0.1, 0.2, -0.3, 1.7e308, 1.7e308, -kInfinity}) {
      sums.push_back({value::kSortedSetIncrement, key, {score(add), "m"}, 0, 0, 0, Step::kAlone});
    }
    sums.push_back({value::kSortedSetAdd, key, {score(-0.0), "n"}, 0, 0, 0, Step::kAlone});
    log.run("sums of scores in " + key, {calls(sums)});
  }
}

void log_moves(Transcript& log) {
  for (const char family : std::string_view("hszlxbp")) reset_keys(log, family);
  log.run("moves through the hand",
          {calls({{value::kSetMoveOut, "s1", {"7"}, 1},
                  {value::kSetMoveIn, "set"},
                  {value::kListPeek, "l0", {}, 1},
                  {value::kListPushHand, "l1", {}, value::kListAtTail},
                  {value::kLift, "set1", {}, 1},
                  {value::kPlace, "renamed tree"},
                  {value::kLift, "hash0", {}, 1},
                  {value::kPlace, "renamed"}},
                 Transaction().end_in("set1", 900'000).end_in("hash0", 900'000))});
  log.run("captures", {calls({{value::kCapture, "h0"},
                              {value::kCapture, "h1"},
                              {value::kCapture, "b1"},
                              {value::kCapture, "z1", {}, value::kCaptureOnlyKind},
                              {value::kCapture, "absent"}})});
  log.run("a condition on the digest of a value",
          {calls({{value::kIfValue, "b0", {value::value_digest("1")}, value::kIfValueByDigest}})});
}

Transaction if_range(uint64_t count, Revision revision) {
  Transaction transaction;
  transaction.condition({.kind = value::ConditionKind::kRangeIs,
                         .table = "o",
                         .key = "a",
                         .revision = revision,
                         .upper = "c",
                         .count = count});
  return transaction.in("o").get("a");
}

void log_tables(Transcript& log, const Machine& machine) {
  const Call create{value::kCreateOrdered};
  log.run("ordered tables",
          {calls({create}, {}, "o").in("o").put("b", "2").put("a", "1"),
           calls({create}, {}, "empty"), calls({create}, {}, "dropped"), calls({create}),
           calls({{value::kHashSet, "c", {"f", "v"}}}, {}, "o")});
  const Revision put_at(machine.revision().value - 3);
  log.run("range conditions", {if_range(2, put_at), if_range(3, put_at), if_range(2, Revision(1))});
  log.run("a table is dropped",
          {calls({{value::kDropTable}}, Transaction().in("dropped").put("k", "v"), "dropped")});
  log.run("the table of key orders is not writable",
          {Transaction().in(std::string(value::kKeyOrdersTable)).put("k", "v")});
  log.run("a function", {Transaction()
                             .in(std::string(value::kLibrariesTable))
                             .put("library", "source")
                             .in(std::string(value::kFunctionsTable))
                             .put("function", "row")});
}

void log_expiry_and_steps(Transcript& log) {
  Transaction owned = calls({{value::kSetAdd, "ephemeral", {"m"}}});
  owned.operation({.kind = OperationKind::kOwn, .table = "t", .key = "ephemeral", .owner = 5});
  log.run("an ephemeral collection", {owned});
  Transaction past;
  past.operation({.kind = OperationKind::kPutUntil,
                  .table = "t",
                  .key = "past",
                  .until = {.ms = 1, .is_same = true, .same_wall_ms = 2}});
  log.run("another key's expiry in the past", {past.with(OperationKind::kEndTime, "past")});
  log.run("TTLs", {Transaction().put_for("due", "v", 1).put_for("long", filler(4'096), 900'000)});
  for (int i = 0; i < 8; ++i) {
    log.run("expire", {Transaction().with(OperationKind::kExpire, "due")});
  }
  log.run("portions", {calls({{value::kHashAdd, "h1", {"n"}, 0, 1, 0, Step::kPortion},
                              {value::kHashAdd, "h0", {"n"}, 0, 1},
                              {value::kHashAdd, "h1", {"n"}, 0, 1, 0, Step::kPortion},
                              {value::kHashAdd, "h0", {"n"}, 0, 1}})});
  log.run("a failed step is undone", {calls({{value::kSetAdd, "s1", {"u"}, 0, 0, 0, Step::kAlone},
                                             {value::kSetAdd, "h1", {"u"}},
                                             {value::kSetAdd, "s1", {"v"}, 0, 0, 0, Step::kAll}})});
  log.run("a key is created and erased", {Transaction().put("brief", "v").erase("brief")});
}

// The replies of the last record stay in the session, and so in the snapshot.
void log_replies(Transcript& log) {
  log.run("each outcome and each form of an answer",
          {Transaction().take("h0"), calls({{value::kLift, "absent"}}),
           calls({{value::kListSet, "l0", {"v"}, 0, 99}}), calls({{value::kCreateOrdered}}),
           calls({{value::kHashAdd, "h0", {"1"}}}),
           calls({{value::kHashAdd, "h0", {"3"}, 0, INT64_MAX}}),
           calls({{value::kHashTake, "h0", {"absent", "5"}},
                  {value::kStreamAutoClaim, "x0", {"a", "b", ""}, 0, 0, 2},
                  {value::kStreamEraseGroup, "x0", {"absent"}}},
                 Transaction().get("b0").erase("absent").step().add("h0", 1).step())});
}

// One machine applies the log for all tests.
struct Applied {
  Applied() {
    log.apply("raise", encode_raise(Transcript::kOrigin, kLevelTwo, 0x0807060504030201));
    log.apply("silence", encode_silence(NodeId(8)));
    log.begin_measuring();
    log_each_operation(log);
    log_thresholds(log);
    log_scores(log);
    log_moves(log);
    log_tables(log, node.machine());
    log_expiry_and_steps(log);
    log.end_measuring();
    log_replies(log);
  }

  testing::Node node;
  Transcript log{node.machine()};
};

Applied& applied() {
  static Applied instance;
  return instance;
}

TEST(LevelTwo, TheLogHasItsGoldenBytesRepliesAndDigests) {
  testing::expect_golden(golden_path("level-2-log.txt"), applied().log.lines);
}

// If this fails for a new operation or flag, that belongs to a new level, with its own golden log.
TEST(LevelTwo, TheGoldenLogHasEveryOperationAndFlag) {
  std::map<int, uint32_t> logged;
  for (const std::string& line : testing::golden_lines(golden_path("level-2-log.txt"))) {
    if (!line.starts_with("  record ")) continue;
    const std::string record = testing::from_short_hex(line.substr(9));
    RecordReader reader(record);
    for (std::string_view bytes; reader.next(bytes);) {
      value::TransactionReader transaction(bytes);
      for (value::Operation operation; transaction.next(operation);) {
        if (!value::is_of_family(operation.kind)) continue;
        logged[static_cast<int>(operation.kind)] |= operation.flags & ~value::kEmptiesHand;
      }
    }
  }
  std::map<int, uint32_t> known;
  for (int number = 0; number <= UINT8_MAX; ++number) {
    const value::OperationRow& row = value::row_of(static_cast<OperationKind>(number));
    if (row.since == kLevelTwo) known[number] = row.arguments.flags;
  }
  EXPECT_EQ(logged, known);
  for (const ReleasedOperation& released : kLevelTwoOperations) {
    const value::OperationRow& row = value::row_of(static_cast<OperationKind>(released.number));
    EXPECT_EQ(row.arguments.parts, released.parts) << row.name;
  }
}

// ---- the snapshot ----

// Skips fields: `v` is a varint, `b` bytes, `f` flagged bytes, and a digit a number of that size.
std::string_view take(Reader& in, std::string_view fields) {
  const std::string_view before = in.rest();
  for (const char field : fields) {
    if (field == 'v') in.varint();
    if (field == 'b') in.bytes();
    if (field == 'f') in.raw(in.varint() / 2);
    if (field <= '8') in.raw(static_cast<uint64_t>(field - '0'));
  }
  return before.substr(0, before.size() - in.rest().size());
}

// Parses a snapshot by docs/formats/snapshot.md, and removes what that leaves open: the order of
// the items, the numbers of tables, and where pieces and runs of elements end.
struct SnapshotItems {
  explicit SnapshotItems(const Strings& pieces) {
    for (const std::string& piece : pieces) {
      Reader in(piece);
      EXPECT_EQ(in.u8(), 3);
      in.u64();
      while (!in.rest().empty()) read_item(in);
      EXPECT_TRUE(in.ok());
    }
    for (std::string& item : items) item = testing::to_short_hex(item);
    std::ranges::sort(items);
  }

  void read_item(Reader& in) {
    static const std::map<int, std::string_view> plain = {
        {1, "8888vvv18818414188"}, {3, "8vv"}, {4, "1vvb"}, {6, ""}, {7, "8"}};
    static const std::map<int, std::string_view> element = {{1, "fb"}, {3, "8f"}, {6, "fb"}};
    const uint8_t kind = in.u8();
    kinds.insert(kind);
    if (kind == 11) {
      const auto fields = element.find(type & 15);
      for (uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
        items.back() += take(in, fields == element.end() ? "f" : fields->second);
      }
      return;
    }
    std::string& item = items.emplace_back(1, static_cast<char>(kind));
    if (kind == 2) {
      item += tables.emplace_back(take(in, "b"));
    } else if (kind == 9) {
      for (uint64_t left = in.varint(); left > 0 && in.ok(); --left) item += take(in, "vv");
    } else if (plain.contains(kind)) {
      item += take(in, plain.at(kind));
    } else {
      if (kind == 8 || (kind == 10 && in.flag())) item += take(in, "88");
      item += tables.at(in.varint());
      item += take(in, "bv");
      type = in.u8();
      types.insert(type);
      item += static_cast<char>(type);
      item += take(in, kind == 10 ? "v8" : "b");
    }
  }

  Strings items;
  Strings tables;
  std::set<int> kinds;
  std::set<int> types;
  uint8_t type = 0;  // of the last entry
};

Strings golden_pieces() {
  Strings pieces = testing::golden_lines(golden_path("level-2-snapshot.txt"));
  for (std::string& piece : pieces) piece = testing::from_short_hex(piece);
  return pieces;
}

TEST(LevelTwo, TheSnapshotAfterTheLogHasItsGoldenItems) {
  Strings pieces = testing::pieces_of(*applied().node.machine().freeze(2'000));
  const SnapshotItems written(pieces);
  const SnapshotItems golden(golden_pieces());
  for (std::string& piece : pieces) piece = testing::to_short_hex(piece);
  EXPECT_EQ(written.items, golden.items)
      << "The actual pieces are in " << testing::save_lines("level-2-snapshot.txt", pieces);
  EXPECT_EQ(golden.kinds, (std::set{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}));
  // A key order is never inline.
  EXPECT_EQ(golden.types, (std::set{0, 1, 2, 3, 4, 6, 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16}));
}

// ---- random transactions on the loaded snapshot ----

void add_basic_operation(Generator& generator, Transaction& transaction,
                         value::Operation operation) {
  // All but those that clear tables or publish.
  constexpr std::array<uint8_t, 18> kNumbers{1,  2,  3,  4,  5,  6,  7,  10, 11,
                                             12, 13, 14, 15, 16, 17, 18, 23, 12};
  operation.kind = static_cast<OperationKind>(kNumbers[generator.below(kNumbers.size())]);
  const std::string word = generator.word();
  operation.value = word;
  operation.delta = generator.within({-5, 5});
  operation.until.ms = generator.within({0, 20});
  operation.rule = static_cast<value::EndRule>(generator.below(6));
  operation.owner = generator.below(3);
  transaction.operation(operation);
}

// Most of its operations and keys are of `family`.
Transaction random_transaction(Generator& generator, char family) {
  std::vector<const ReleasedOperation*> own;
  for (const ReleasedOperation& released : kLevelTwoOperations) {
    if (released.family == family) own.push_back(&released);
  }
  Transaction transaction;
  const bool has_portions = generator.below(10) == 0;
  const std::string_view table = generator.below(6) == 0 ? "o" : "t";
  for (uint64_t left = 1 + generator.below(4); left > 0; --left) {
    if (generator.below(2) == 0) transaction.step(has_portions ? Step::kPortion : Step::kAlone);
    const std::string key{generator.below(40) == 0 ? 'h' : family,
                          static_cast<char>('0' + generator.below(2))};
    const uint64_t choice = generator.below(100);
    if (choice < 4) {
      add_basic_operation(generator, transaction, {.table = table, .key = key});
    } else if (choice < 6) {
      transaction.operation({.kind = OperationKind::kErase, .table = table, .key = key});
    } else {
      const ReleasedOperation& released = choice < 12   ? kLevelTwoOperations[choice % 3]
                                          : choice < 35 ? *own.front()
                                                        : *own[generator.below(own.size())];
      uint64_t flags = generator.below(64) & (released.flags | 1U);
      flags &= generator.below(64);
      const uint64_t repeats = 1 + generator.below(generator.below(12) == 0 ? 300 : 3);
      generator.append(transaction, released,
                       {.flags = static_cast<uint32_t>(flags), .table = table, .key = key},
                       repeats);
    }
  }
  return transaction;
}

// What random transactions seldom reach: the rules for claims, for trimming in batches, and for
// deleting a consumer whose pending entries take several operations to erase.
void log_long_stream(Transcript& log) {
  const auto id = [](uint64_t ms) { return value::id_bytes({ms, 0}); };
  const auto run = [&log](OperationKind kind, const Strings& words, uint32_t flags = 0,
                          int64_t delta = 0, int64_t second = 0) {
    log.run("", {calls({{kind, "long stream", words, flags, delta, second}})});
  };
  std::vector<Call> entries;
  for (int64_t ms = 1; ms <= 1'300; ++ms) {
    entries.push_back({value::kStreamAdd, "long stream", {"f", "v"}, 0, ms});
  }
  log.run("", {calls(entries)});
  run(value::kStreamCreateGroup, {"g", id(0)});
  run(value::kStreamDeliver, {"g", "few", id(0)}, 0, 50, 9'999);
  run(value::kStreamDeliver, {"g", "many", id(0)}, 0, 1'200, 9'999);
  run(value::kStreamErase, {id(2), id(21)});
  run(value::kStreamDeliver, {"g", "few", id(0)}, value::kStreamRedeliver, 3, 9'999);
  run(value::kStreamAutoClaim, {"g", "other", id(0)}, 0, 0, 3);
  run(value::kStreamAutoClaim, {"g", "other", id(5)}, 0, 1'000, 1);
  for (uint32_t flags = 0; flags < 64; flags += 2) {
    const std::string time = value::claim_time(flags % 4 == 0 ? log.wall() - 2 : 2);
    for (const int64_t idle : {0, 2, 3}) {
      run(value::kStreamClaim, {"g", "other", id(0), time, id(20), id(21), id(1'260 + flags / 2)},
          flags, idle, -1);
    }
  }
  run(value::kStreamEraseConsumer, {"g", "many"});
  for (uint64_t ms = 30; ms < 45; ++ms) run(value::kStreamAcknowledge, {"g", id(ms)});
  run(value::kStreamTrim, {id(0)}, value::kStreamTrimInBatches, 1'000, 250);
}

// It becomes dense by its size.
void log_growing_hyperloglog(Transcript& log) {
  for (uint16_t first = 0; first < 16'000; first += 100) {
    std::string updates;
    for (uint16_t index = first; index < first + 100; index += 10) {
      value::hll::append_update({.index = index, .value = 1}, updates);
    }
    log.run("", {calls({{value::kRaiseRegisters, "growing", {updates}}})});
  }
}

TEST(LevelTwo, TheGoldenSnapshotLoadsAndRandomTransactionsHaveTheirGoldenEffect) {
  store::Store store(2);
  StateLoader loader(store);
  for (const std::string& piece : golden_pieces()) ASSERT_EQ(loader.add(piece).message(), "");
  ASSERT_TRUE(loader.complete());
  const std::unique_ptr<Machine> machine = loader.take();
  EXPECT_EQ("  digest " + std::to_string(machine->digest()),
            testing::golden_lines(golden_path("level-2-log.txt")).back());

  Transcript log(*machine);
  log.begin_measuring();
  Generator generator;
  Strings rounds;
  log.lines.clear();
  const auto end_round = [&](const std::string& title) {
    rounds.push_back(title);
    for (const std::string topic : {"  record", "  reply", "  work", "  digest"}) {
      uint64_t hash = 0;
      for (const std::string& line : log.lines) {
        if (line.starts_with(topic)) hash = digest_of(line, hash);
      }
      rounds.push_back(topic + " hash " + std::to_string(hash));
    }
    log.lines.clear();
  };
  for (const uint64_t words : {uint64_t{20}, uint64_t{2'000}}) {
    for (const char family : std::string_view("hszlxxbp")) {
      generator.words = words;
      for (int record = 0; record < 120; ++record) {
        generator.wall = log.wall();
        log.measures_work = record % 8 == 0;
        log.run("", {random_transaction(generator, family), random_transaction(generator, family),
                     random_transaction(generator, family)});
      }
      end_round(std::string("keys ") + family + ", " + std::to_string(words) + " words");
    }
  }
  log.measures_work = false;
  log_long_stream(log);
  end_round("a long stream");
  log_growing_hyperloglog(log);
  end_round("a growing HyperLogLog");
  for (uint32_t flags = 0; flags < 32; flags += 2) {
    log.run("", {calls({{value::kSortedSetAdd, "same", {score(1), "m"}},
                        {value::kSortedSetIncrement, "same", {score(0), "m"}, flags}})});
  }
  end_round("conditions on a score that stays the same");
  testing::expect_golden(golden_path("level-2-random.txt"), rounds);
  store.check_invariants();
}

}  // namespace level_two_test
}  // namespace
}  // namespace ram::machine
