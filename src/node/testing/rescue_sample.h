// A small data directory with real records, and every value that its keys have had.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/users_table.h"
#include "disk/testing/simulated_file_system.h"
#include "disk/testing/test_directory.h"
#include "machine/testing/testing.h"
#include "tree/draft.h"
#include "value/tables/ordered_tables.h"

namespace ram::node::testing {

// By table and key. A tree is represented by its digest.
using StoredValues = std::map<std::pair<std::string, std::string>, std::string>;

inline StoredValues values_of(const store::Store& store) {
  StoredValues values;
  store.for_each_table([&](const store::Table& table) {
    if (is_system_table(table.name())) return;
    uint64_t position = 0;
    do {
      position = store.walk(table, position, [&](const store::Entry& entry) {
        if (entry.is_tombstone()) return;
        values[{std::string(table.name()), std::string(entry.key())}] =
            entry.is_tree() ? std::to_string(entry.tree().digest()) : std::string(entry.value());
      });
    } while (position != 0);
  });
  return values;
}

// The snapshot has strings, trees and an ordered table. Each record of the log adds a key, or edits
// one of the snapshot. The last record is not marked as applied.
class RescueSample {
 public:
  static constexpr int kKeysPerTable = 30;
  static constexpr int kRounds = 12;

  RescueSample() {
    using machine::testing::Transaction;
    directory_.bootstrap();
    apply(Transaction().operation({.kind = value::kCreateOrdered, .table = "ordered"}));
    for (const char* const table : {"t", "u", "ordered"}) {
      Transaction keys;
      keys.in(table).put("counter", "1000").put("text", "start");
      for (int i = 0; i < kKeysPerTable; ++i) keys.put("k" + std::to_string(i), table + filler(20));
      apply(keys);
    }
    for (const Kind kind : {Kind::kList, Kind::kHash, Kind::kSortedSet, Kind::kSet}) add_tree(kind);
    directory_.begin_snapshot({machine_.applied(), Term(1), "token"});
    for (const std::string& piece : machine::testing::pieces_of(*machine_.freeze(400))) {
      directory_.add_piece(SharedBytes(piece));
    }
    directory_.commit_snapshot();
    directory_.settle();
    for (int round = 0; round < kRounds; ++round) {
      const std::string number = std::to_string(round);
      directory_.set_applied(machine_.applied());
      Transaction put;  // the last one comes from a node without a lease
      if (round == kRounds - 1) {
        put.condition(
            {.kind = value::ConditionKind::kAbsent, .table = kUsersTable, .key = "default"});
      }
      log(put.put("new" + number, filler(round % 4 == 0 ? 1500 : 10)));
      log(Transaction().append("text", "," + number));
      log(Transaction().in("u").add("counter", int64_t{1} << round));
      log(Transaction().in("ordered").erase("k" + number).put("k29", number));
      directory_.settle();
    }
  }

  const disk::SimulatedFileSystem& files() const { return files_; }
  StoredValues latest() const { return values_of(store_); }
  bool has_had(const StoredValues::value_type& value) const { return history_.contains(value); }

 private:
  static std::string filler(size_t bytes) { return std::string(bytes, 'x'); }

  std::string apply(const machine::testing::Transaction& transaction) {
    const uint64_t last = machine_.applied().value;
    std::string record =
        machine::testing::record_of(NodeId(7), last + 1, last, {transaction.bytes()}, 1000, 77);
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, nullptr, NodeId()));
    for (const auto& value : latest()) history_.insert(value);
    return record;
  }
  void log(const machine::testing::Transaction& transaction) {
    std::string record = apply(transaction);
    directory_.add(machine_.applied().value, std::move(record));
  }

  // The next transaction takes the same revision, and publishes it.
  void add_tree(Kind kind) {
    auto& tables = const_cast<machine::Tables&>(machine_.tables());
    const std::string key = "tree" + std::to_string(static_cast<int>(kind));
    tree::Drafts drafts(store_.tree_allocator());
    tree::Draft& draft = drafts.create(value::order_of(kind));
    for (size_t i = 0; i < 60; ++i) {
      const std::string element = "element" + std::to_string(i);
      if (kind == Kind::kList) {
        draft.insert(i, element, false);
      } else if (kind == Kind::kSortedSet) {
        draft.set_score(element, static_cast<double>(i), false);
      } else {
        draft.put(element, kind == Kind::kHash ? element : "", false);
      }
    }
    tables.put(*tables.find("t"), tables.key(key), nullptr, draft, machine_.revision().next(),
               value::type_of(kind, /*is_apart=*/true), std::nullopt);
    apply(machine::testing::Transaction().put("k0", key));
  }

  disk::SimulatedFileSystem files_;
  disk::TestDirectory directory_{files_};
  store::Store store_{1};
  machine::Machine machine_{store_, {.cluster = {1, 2}, .level = kLevelThree}};
  std::set<StoredValues::value_type> history_;
};

}  // namespace ram::node::testing
