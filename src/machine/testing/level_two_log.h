// The transactions behind the golden files of level 2. The tests of later levels apply them too.
//
// The files in src/machine/golden follow from every line here.
#pragma once

#include <array>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "machine/testing/level_two_operations.h"
#include "machine/testing/transcript.h"
#include "value/collections/hash.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/patch.h"
#include "value/strings/value_condition.h"
#include "value/tables/function_tables.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine::testing {

using value::OperationKind;
using value::Step;

struct Call {
  OperationKind kind;
  std::string key = {};
  Strings words = {};
  uint32_t flags = 0;
  int64_t delta = 0;
  int64_t second = 0;
  Step step = Step::kSame;
};

inline Transaction calls(const std::vector<Call>& all, Transaction transaction = {},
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

inline std::string filler(size_t bytes) {
  return std::string(bytes, 'x');
}
inline std::string score(double number) {
  return value::score_bytes(number);
}

// ---- the log ----

// Gives the key 0 of a family a short value, and the key 1 a tree or a dense HyperLogLog.
inline void reset_keys(Transcript& log, char family) {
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
inline void log_each_operation(Transcript& log) {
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

inline void log_thresholds(Transcript& log) {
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

inline void log_scores(Transcript& log) {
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

inline void log_moves(Transcript& log) {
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

inline Transaction if_range(uint64_t count, Revision revision) {
  Transaction transaction;
  transaction.condition({.kind = value::ConditionKind::kRangeIs,
                         .table = "o",
                         .key = "a",
                         .revision = revision,
                         .upper = "c",
                         .count = count});
  return transaction.in("o").get("a");
}

inline void log_tables(Transcript& log, const Machine& machine) {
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

inline void log_expiry_and_steps(Transcript& log) {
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
inline void log_replies(Transcript& log) {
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

inline void log_level_two(Transcript& log, const Machine& machine) {
  log.begin_measuring();
  log_each_operation(log);
  log_thresholds(log);
  log_scores(log);
  log_moves(log);
  log_tables(log, machine);
  log_expiry_and_steps(log);
  log.end_measuring();
  log_replies(log);
}

// ---- random transactions ----

inline void add_basic_operation(Generator& generator, Transaction& transaction,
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
inline Transaction random_transaction(Generator& generator,
                                      std::span<const ReleasedOperation> operations, char family) {
  std::vector<const ReleasedOperation*> own;
  for (const ReleasedOperation& released : operations) {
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
      uint64_t flags = generator.below(256) & (released.flags | 1U);
      flags &= generator.below(256);
      const uint64_t repeats = 1 + generator.below(generator.below(12) == 0 ? 300 : 3);
      generator.append(transaction, released,
                       {.flags = static_cast<uint32_t>(flags), .table = table, .key = key},
                       repeats);
    }
  }
  return transaction;
}

inline void log_random(Transcript& log, Generator& generator,
                       std::span<const ReleasedOperation> operations, char family, int records) {
  const auto next = [&] { return random_transaction(generator, operations, family); };
  for (int record = 0; record < records; ++record) {
    generator.wall = log.wall();
    generator.elapsed = log.elapsed();
    log.measures_work = record % 8 == 0;
    log.run("", {next(), next(), next()});
  }
  log.measures_work = false;
}

// What random transactions seldom reach: the rules for claims, for trimming in batches, and for
// deleting a consumer whose pending entries take several operations to erase.
inline void log_long_stream(Transcript& log) {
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
inline void log_growing_hyperloglog(Transcript& log) {
  for (uint16_t first = 0; first < 16'000; first += 100) {
    std::string updates;
    for (uint16_t index = first; index < first + 100; index += 10) {
      value::hll::append_update({.index = index, .value = 1}, updates);
    }
    log.run("", {calls({{value::kRaiseRegisters, "growing", {updates}}})});
  }
}

}  // namespace ram::machine::testing
