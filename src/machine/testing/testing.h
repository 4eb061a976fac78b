// For tests of the machine: transactions in a line each, and a machine that writes down its
// replies.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "machine/digest.h"
#include "machine/machine.h"
#include "machine/record.h"
#include "machine/snapshot_codec.h"
#include "store/store.h"
#include "value/answer.h"
#include "value/strings/paged_string.h"
#include "value/testing/testing.h"

namespace ram::machine::testing {

using value::testing::from_hex;
using value::testing::to_hex;
using value::testing::Transaction;

// Of level 0, unless a transaction needs more or there is an elapsed time.
inline std::string record_of(NodeId origin, uint64_t first, uint64_t floor,
                             const std::vector<std::string>& transactions, int64_t time = 0,
                             int64_t elapsed = 0) {
  Level level{static_cast<uint8_t>(elapsed == 0 ? 0 : 1)};
  for (const std::string& each : transactions) level = std::max(level, value::level_of(each));
  RecordWriter writer(origin, Sequence(first), Sequence(floor), level);
  for (const std::string& transaction : transactions) writer.add(transaction);
  std::string record(writer.finish().view());
  stamp_record(record, WallMs(time), ElapsedMs(elapsed));
  return record;
}

inline std::string text_of(value::Outcome outcome) {
  switch (outcome) {
    case value::Outcome::kApplied:
      break;
    case value::Outcome::kConditionFailed:
      return "condition failed";
    case value::Outcome::kNotANumber:
      return "not a number";
    case value::Outcome::kOverflow:
      return "overflow";
    case value::Outcome::kTooManyTables:
      return "too many tables";
    case value::Outcome::kTooLarge:
      return "too large";
    case value::Outcome::kOverloaded:
      return "overloaded";
    case value::Outcome::kWrongKind:
      return "wrong kind";
    case value::Outcome::kNoKey:
      return "no key";
    case value::Outcome::kOutOfRange:
      return "out of range";
    case value::Outcome::kNoGroup:
      return "no group";
    case value::Outcome::kExists:
      return "exists";
    case value::Outcome::kReadOnly:
      return "read-only";
    case value::Outcome::kNotServed:
      return "not served";
  }
  return "applied";
}

// An answer as text: "-" nothing, "#5" a number, "=v" a value, "!overflow" why its step failed.
inline std::string text_of(const value::Reply& reply) {
  if (reply.outcome != value::Outcome::kApplied) return text_of(reply.outcome);
  std::string text = "r" + std::to_string(reply.revision.value);
  value::AnswerReader answers(reply);
  // A number 0 and nothing look alike to callers who do not ask for their kind.
  const std::string encoded = reply.encoded();
  Reader kinds(encoded);
  for (value::Answer answer; answers.next(answer);) {
    const uint8_t kind = kinds.rest().empty() ? 0 : kinds.u8();
    if (kind == 1) kinds.varint();
    if (kind == 2) kinds.bytes();
    if (kind == 3) kinds.u8();
    text += kind == 3   ? " !" + text_of(answer.outcome)
            : kind == 2 ? " =" + std::string(*answer.value)
            : kind == 1 ? " #" + std::to_string(answer.number)
                        : " -";
  }
  RAM_CHECK(answers.finished());
  return text;
}

// What a key became, or that its table was cleared.
struct Changed {
  uint64_t revision = 0;
  std::string table;
  std::string key;
  std::optional<std::string> value;
  bool is_cleared = false;

  bool operator==(const Changed&) const = default;
};

// A machine with its store, which hears its own replies.
class Node : public ReplySink, public ChangeSink {
 public:
  explicit Node(Level level) : Node(/*hash_seed=*/1, NodeId(7), level) {}
  explicit Node(uint64_t hash_seed = 1, NodeId id = NodeId(7), Level level = kLevelOfThis)
      : id_(id),
        store_(std::make_unique<store::Store>(hash_seed)),
        machine_(std::make_unique<Machine>(*store_, parameters(level))) {}
  Node(std::unique_ptr<store::Store> store, std::unique_ptr<Machine> machine, NodeId id = NodeId(7))
      : id_(id), store_(std::move(store)), machine_(std::move(machine)) {}

  static Parameters parameters(Level level = kLevelOfThis) {
    return {.cluster = {0x1111, 0x2222}, .level = level};
  }

  // Applies the next record.
  bool apply(std::string_view record) {
    const bool good = machine_->apply(machine_->applied().next(), record, this, id_, this);
    machine_->check_invariants();
    return good;
  }
  // Applies one transaction of ours, and returns its reply. `elapsed`: its record's stamp; the wall
  // clock began at 1'000'000.
  std::string run(const Transaction& transaction, int64_t elapsed = 0) {
    log_.clear();
    const Session* session = machine_->sessions().find(id_);
    const uint64_t last = session == nullptr ? 0 : session->last().value;
    RAM_CHECK(apply(record_of(id_, last + 1, last, {transaction.bytes()},
                              elapsed == 0 ? 0 : 1'000'000 + elapsed, elapsed)));
    RAM_CHECK(log_.size() == 1);
    const size_t colon = log_[0].find(": ");
    return log_[0].substr(colon + 2);
  }

  std::optional<std::string> value(std::string_view table, std::string_view key) const {
    const store::Table* found = store_->find_table(table);
    if (found == nullptr) return std::nullopt;
    const store::Entry* entry = store_->find(*found, store_->key(key));
    if (entry == nullptr) return std::nullopt;
    if (!entry->is_tree()) return std::string(entry->value());
    std::string pages;
    const tree::Version tree = entry->tree();
    for (tree::Cursor at = tree.cursor_at(0); at.valid(); at.next()) pages += at.element().value;
    return pages;
  }
  std::optional<std::string> value(std::string_view key) const { return value("t", key); }

  // The digest as it follows from what is in the store.
  uint64_t recomputed_digest() {
    uint64_t sum = 0;
    store_->for_each_table(
        [&](const store::Table& table) { sum += digest_of(table.name(), kTableSeed); });
    std::unique_ptr<store::FrozenView> view = store_->freeze();
    RAM_CHECK(view != nullptr);
    const auto add = [&](const store::Table& table, const store::Entry& entry) {
      const uint64_t key = digest_of(entry.key(), digest_of(table.name(), kTableSeed));
      sum += entry.is_tree()
                 ? tree_digest(key, entry.revision(), entry.type(), entry.tree().count(),
                               entry.tree().digest(), entry.end())
                 : entry_digest(key, entry.revision(), entry.type(), entry.value(), entry.end());
    };
    while (view->next(100, add)) {
    }
    return sum + machine_->digest() - machine_->tables().digest();
  }

  void on_reply(Sequence sequence, const value::Reply& reply) override {
    // It is visible by now.
    RAM_CHECK(store_->applied() == machine_->applied());
    RAM_CHECK(reply.revision <= store_->revision());
    log_.push_back(std::to_string(sequence.value) + ": " + text_of(reply));
  }
  void on_gap(Sequence first, Sequence last) override {
    log_.push_back("gap " + std::to_string(first.value) + "-" + std::to_string(last.value));
  }
  void on_repeat(Sequence first, Sequence last) override {
    log_.push_back("repeat " + std::to_string(first.value) + "-" + std::to_string(last.value));
  }

  void on_published(const value::Operation& message) override {
    const bool sharded = message.kind == value::OperationKind::kPublishSharded;
    log_.push_back((sharded ? "sharded " : "published ") + std::string(message.key) + "=" +
                   std::string(message.value));
  }

  void on_changed(Revision revision, std::string_view table, std::string_view key,
                  const value::Cell& cell) override {
    changes_.push_back({revision.value, std::string(table), std::string(key), {}});
    std::string copy;
    if (cell.exists()) {
      changes_.back().value = cell.is_collection() ? "" : value::whole_string(cell, copy);
    }
  }
  void on_cleared(Revision revision, std::string_view table) override {
    changes_.push_back({revision.value, std::string(table), {}, {}, true});
  }

  Machine& machine() { return *machine_; }
  const Machine& machine() const { return *machine_; }
  store::Store& store() { return *store_; }
  // What was heard, in order.
  std::vector<std::string>& log() { return log_; }
  std::vector<Changed>& changes() { return changes_; }
  NodeId id() const { return id_; }

 private:
  NodeId id_;
  std::unique_ptr<store::Store> store_;
  std::unique_ptr<Machine> machine_;
  std::vector<std::string> log_;
  std::vector<Changed> changes_;
};

// All pieces of a state.
inline std::vector<std::string> pieces_of(FrozenState& state) {
  std::vector<std::string> pieces;
  for (std::string piece; state.next_piece(piece);) pieces.push_back(piece);
  return pieces;
}

}  // namespace ram::machine::testing
