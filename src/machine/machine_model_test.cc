// Random transactions, against a model that copies its maps: replies, state, digest, and that two
// nodes with different hash seeds, one of them restored from a state on the way, agree.

#include <cstdlib>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/testing/test_model.h"
#include "machine/testing/testing.h"
#include "value/tables/owned_rows.h"

namespace ram::machine {
namespace {
namespace machine_model_test {

constexpr auto kLastKind = static_cast<uint64_t>(std::rbegin(value::rows::kOperations)->kind);

using testing::Changed;
using testing::Model;
using testing::ModelTable;
using testing::ModelTime;
using testing::ModelValue;
using testing::Node;
using testing::Plan;
using testing::PlannedCondition;
using testing::PlannedOperation;
using testing::record_of;
using testing::Transaction;

constexpr NodeId kMine{7};

class Chooser {
 public:
  Chooser(uint64_t seed, Level level) : random_(seed), level_(level) {}

  Plan plan(const Model& model) {
    Plan plan;
    const uint64_t conditions = random_.one_in(3) ? random_.between(1, 2) : 0;
    const uint64_t operations = random_.one_in(20)  ? random_.between(20, 60)
                                : random_.one_in(3) ? random_.between(2, 8)
                                                    : random_.below(2) + 1 - random_.below(2);
    for (uint64_t i = 0; i < conditions; ++i) plan.conditions.push_back(condition(model));
    for (uint64_t i = 0; i < operations; ++i) plan.operations.push_back(operation(model));
    return plan;
  }

  Random& random() { return random_; }

 private:
  std::string table() { return std::string(random_.below(4), 't'); }
  std::string key() { return std::to_string(random_.below(random_.one_in(2) ? 4 : 40)); }
  std::string value() {
    if (random_.one_in(3)) return std::to_string(static_cast<int64_t>(random_.below(100)) - 50);
    if (random_.one_in(20)) return "9223372036854775807";
    if (random_.one_in(20)) return std::string(random_.below(5000), 'x');
    return std::string(random_.below(12), 'v');
  }
  // Mostly the one that the key has.
  uint64_t revision(const Model& model, const std::string& table, const std::string& key) {
    const auto in = model.tables.find(table);
    const bool exists = in != model.tables.end() && in->second.contains(key);
    return !exists || random_.one_in(4) ? random_.below(5) : in->second.at(key).revision;
  }
  value::Until until() {
    if (random_.one_in(30)) return {.ms = std::numeric_limits<int64_t>::max()};
    const auto ms = static_cast<int64_t>(random_.below(200)) - 10;
    return random_.one_in(3) ? value::Until{.ms = 1000 + ms, .is_wall = true}
                             : value::Until{.ms = ms};
  }

  PlannedCondition condition(const Model& model) {
    PlannedCondition part{.kind = static_cast<value::ConditionKind>(random_.between(1, 3)),
                          .table = table(),
                          .key = key()};
    if (part.kind == value::ConditionKind::kRevisionIs) {
      part.revision = revision(model, part.table, part.key);
    }
    return part;
  }

  // As a leader does: the key that ends first.
  static void name_nearest(const Model& model, PlannedOperation& part) {
    std::optional<ElapsedMs> nearest;
    for (const auto& [table, keys] : model.tables) {
      for (const auto& [key, value] : keys) {
        if (!value.end || (nearest && *nearest <= value.end->at)) continue;
        nearest = value.end->at;
        part.table = table;
        part.key = key;
      }
    }
  }

  PlannedOperation operation(const Model& model) {
    auto kind = static_cast<value::OperationKind>(random_.between(1, 7));
    if (random_.one_in(40)) kind = value::OperationKind::kClear;
    if (random_.one_in(150)) kind = value::OperationKind::kClearAll;
    if (level_ != kLevelZero && !random_.one_in(3)) {
      kind = random_.one_in(3) ? value::OperationKind::kExpire
                               : static_cast<value::OperationKind>(random_.between(10, kLastKind));
    }
    PlannedOperation part;
    part.parts.kind = kind;
    if (level_ != kLevelZero && random_.one_in(3)) {
      part.parts.step = random_.one_in(8) ? value::Step::kAll : value::Step::kAlone;
    }
    if (value::names_table(kind)) part.table = table();
    if (value::names_key(kind) || value::is_message(kind)) part.key = key();
    if (kind == value::OperationKind::kExpire && !random_.one_in(4)) name_nearest(model, part);
    for (const value::Operand operand : value::row_of(kind).operands) {
      if (operand == value::Operand::kValue) part.value = value();
      if (operand == value::Operand::kDelta) {
        part.parts.delta = static_cast<int64_t>(random_.below(20)) - 10;
      }
      if (operand == value::Operand::kUntil) part.parts.until = until();
      if (operand == value::Operand::kRule) {
        part.parts.rule = static_cast<value::EndRule>(random_.below(value::kEndRules));
      }
      if (operand == value::Operand::kOwner) part.parts.owner = random_.below(3);
      if (operand == value::Operand::kWhy) {
        part.parts.why = static_cast<value::Gone>(random_.below(value::kGoneKinds));
      }
      if (operand == value::Operand::kRevision) {
        part.parts.revision = Revision(revision(model, part.table, part.key));
      }
    }
    return part;
  }

  Random random_;
  const Level level_;
};

std::map<std::string, ModelTable> contents_of(store::Store& store) {
  std::map<std::string, ModelTable> contents;
  store.for_each_table([&](const store::Table& table) { contents[std::string(table.name())]; });
  auto view = store.freeze();
  while (view->next(64, [&](const store::Table& table, const store::Entry& entry) {
    const ModelValue value{std::string(entry.value()), entry.revision().value, entry.end()};
    const bool is_new =
        contents[std::string(table.name())].emplace(std::string(entry.key()), value).second;
    RAM_CHECK(is_new);
  })) {
  }
  return contents;
}

std::unique_ptr<Node> restored(FrozenState& state, uint64_t hash_seed) {
  auto store = std::make_unique<store::Store>(hash_seed);
  StateLoader loader(*store);
  for (std::string piece; state.next_piece(piece);) {
    const Status status = loader.add(piece);
    EXPECT_TRUE(status.ok()) << status.message();
  }
  EXPECT_TRUE(loader.complete());
  std::unique_ptr<Machine> machine = loader.take();
  return std::make_unique<Node>(std::move(store), std::move(machine));
}

// Whether the order of ends is that of the entries.
bool ends_are_in_order(const store::Store& store, const Model& model) {
  size_t ending = 0;
  for (const auto& [_, keys] : model.tables) {
    for (const auto& [key, value] : keys) ending += value.end ? 1 : 0;
  }
  ElapsedMs last{std::numeric_limits<int64_t>::min()};
  bool in_order = true;
  const size_t given =
      store.due(ElapsedMs(std::numeric_limits<int64_t>::max()), ending + 1,
                [&](const store::Table& table, const store::Entry& entry) {
                  const ModelValue& value =
                      model.tables.at(std::string(table.name())).at(std::string(entry.key()));
                  in_order = in_order && value.end == entry.end() && entry.end()->at >= last;
                  last = entry.end()->at;
                });
  return in_order && given == ending && store.ending() == ending;
}

// The tables, put together from what was told of their changes.
class Mirror {
 public:
  void change(const std::vector<Changed>& changes) {
    for (const Changed& change : changes) {
      auto& table = tables_[change.table];
      if (change.is_cleared) {
        table.clear();
      } else if (change.value) {
        table[change.key] = *change.value;
      } else {
        table.erase(change.key);
      }
      if (table.empty()) tables_.erase(change.table);
    }
  }
  bool is_like(const Model& model) const {
    Tables expected;
    for (const auto& [name, keys] : model.tables) {
      // Whose a key is nobody is told.
      if (value::is_owned_table(name)) continue;
      for (const auto& [key, value] : keys) expected[name][key] = value.bytes;
    }
    return tables_ == expected;
  }

 private:
  using Tables = std::map<std::string, std::map<std::string, std::string>>;
  Tables tables_;
};

std::string lines_of(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

// The first thing that is not as the model has it; empty: all is. `level` is that of the records.
std::string play(uint64_t seed, int records, Level level) {
  Chooser choose(seed, level);
  Random& random = choose.random();
  Model model;
  ModelTime time;
  uint64_t sent = 0;
  uint64_t floor = 0;
  auto one = std::make_unique<Node>(random.next(), kMine);
  auto two = std::make_unique<Node>(random.next(), kMine);
  std::vector<std::string> history;
  std::unique_ptr<FrozenState> frozen;
  size_t frozen_at = 0;
  Mirror mirror;

  for (int i = 0; i < records; ++i) {
    time.wall = static_cast<int64_t>(random.below(1000));
    if (level != kLevelZero) {
      // Leaders that follow each other may disagree a little.
      time.stamp = std::max<int64_t>(1, time.elapsed + static_cast<int64_t>(random.below(50)) - 20);
    }
    std::vector<std::string> expected;
    std::string record;
    if (random.one_in(30)) {
      record = record_of(kMine, sent + 2 + random.below(3), floor,
                         {Transaction().clear_all().bytes()}, time.wall, time.stamp);
      expected.push_back("gap " + std::to_string(RecordReader(record).header().first.value) + "-" +
                         std::to_string(RecordReader(record).header().last().value));
      if (sent == 0) continue;
      time.elapsed = std::max(time.elapsed, time.stamp);
    } else {
      const uint64_t repeats =
          random.one_in(4) ? random.between(0, std::min<uint64_t>(sent, 3)) : 0;
      std::vector<std::string> transactions(repeats, Transaction().clear_all().bytes());
      if (repeats > 0) {
        expected.push_back("repeat " + std::to_string(sent - repeats + 1) + "-" +
                           std::to_string(sent));
      }
      time.elapsed = std::max(time.elapsed, time.stamp);
      const uint64_t first = sent - repeats + 1;
      const uint64_t count = random.between(repeats > 0 ? 0 : 1, 30);
      for (uint64_t n = 0; n < count; ++n) {
        const Plan plan = choose.plan(model);
        transactions.push_back(plan.bytes());
        const std::string reply = model.run(plan, time, kMine);
        expected.push_back(std::to_string(++sent) + ": " + reply);
      }
      record = record_of(kMine, first, floor, transactions, time.wall, time.stamp);
      expected.insert(expected.begin(), model.published.begin(), model.published.end());
      model.published.clear();
    }
    floor = random.between(floor, sent);
    history.push_back(record);

    for (Node* node : {one.get(), two.get()}) {
      node->log().clear();
      node->changes().clear();
      if (!node->apply(record)) return "a record was refused";
      if (node->log() != expected) {
        return "replies:\n" + lines_of(node->log()) + "expected:\n" + lines_of(expected);
      }
      while (random.one_in(2) && node->store().tick(16)) {
      }
    }
    if (one->machine().digest() != two->machine().digest()) return "two digests";
    if (one->changes() != two->changes()) return "what two say that changed";
    mirror.change(one->changes());
    if (!mirror.is_like(model)) return "what was said that changed";
    if (one->machine().revision() != Revision(model.revision)) return "the revision";
    if (one->machine().expired_keys() != model.expired) return "the count of expired keys";

    if (random.one_in(10)) {
      if (contents_of(one->store()) != model.tables) return "the contents";
      if (!ends_are_in_order(one->store(), model)) return "the order of ends";
      if (one->machine().digest() != one->recomputed_digest()) return "a digest";
      if (two->machine().digest() != two->recomputed_digest()) return "the other digest";
      one->store().check_invariants();
    }
    // A third begins from what the first was a while ago, applies what came since, and takes the
    // second's place.
    if (frozen == nullptr && random.one_in(15)) {
      frozen = one->machine().freeze(random.between(1, 3000));
      frozen_at = history.size();
    } else if (frozen != nullptr && random.one_in(8)) {
      const uint64_t digest = frozen->digest();
      std::unique_ptr<Node> three = restored(*frozen, random.next());
      frozen.reset();
      if (three->machine().digest() != digest) return "the digest of a state";
      if (three->recomputed_digest() != digest) return "the digest of what is in a state";
      for (size_t n = frozen_at; n < history.size(); ++n) {
        if (!three->apply(history[n])) return "a record after a state was refused";
      }
      if (three->machine().digest() != one->machine().digest()) return "a digest after a state";
      if (contents_of(three->store()) != model.tables) return "the contents after a state";
      if (!ends_are_in_order(three->store(), model)) return "the order of ends after a state";
      const Session* ours = one->machine().sessions().find(kMine);
      const Session* theirs = three->machine().sessions().find(kMine);
      if (ours->floor() != theirs->floor()) return "the floor after a state";
      for (Sequence s = ours->floor().next(); s <= ours->last(); ++s) {
        if (*ours->reply(s) != *theirs->reply(s)) return "a reply after a state";
      }
      two = std::move(three);
    }
  }
  return contents_of(two->store()) == model.tables ? "" : "the contents in the end";
}

TEST(MachineModel, RandomTransactionsDoWhatTheModelDoes) {
  const char* given = std::getenv("RAM_TEST_SEED");
  const uint64_t first = given == nullptr ? 1 : std::strtoull(given, nullptr, 10);
  const uint64_t count = given == nullptr ? 50 : 1;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const Level level{static_cast<uint8_t>(seed % 2)};
    ASSERT_EQ(play(seed, 120, level), "")
        << "replay: RAM_TEST_SEED=" << seed << " machine_test --gtest_filter=MachineModel.Random*";
  }
}

}  // namespace machine_model_test
}  // namespace
}  // namespace ram::machine
