// Checks of the golden log and snapshot of a cluster level.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "machine/testing/level_two_operations.h"
#include "machine/testing/transcript.h"

namespace ram::machine::testing {

inline std::string golden_path(const std::string& name) {
  return "src/machine/golden/" + name;  // tests run in the root of the tree
}

// The log `name` must have each operation that `level` adds, with each of its flags.
inline void expect_every_operation(const std::string& name, Level level,
                                   std::span<const ReleasedOperation> operations) {
  std::map<int, uint32_t> logged;
  for (const std::string& line : golden_lines(golden_path(name))) {
    if (!line.starts_with("  record ")) continue;
    const std::string record = from_short_hex(line.substr(9));
    RecordReader reader(record);
    for (std::string_view bytes; reader.next(bytes);) {
      value::TransactionReader transaction(bytes);
      for (value::Operation operation; transaction.next(operation);) {
        if (value::row_of(operation.kind).since != level) continue;
        logged[static_cast<int>(operation.kind)] |= operation.flags & ~value::kEmptiesHand;
      }
    }
  }
  std::map<int, uint32_t> known;
  for (int number = 0; number <= UINT8_MAX; ++number) {
    const value::OperationRow& row = value::row_of(static_cast<value::OperationKind>(number));
    if (row.since == level) known[number] = row.arguments.flags;
  }
  EXPECT_EQ(logged, known);
  for (const ReleasedOperation& released : operations) {
    const value::OperationRow& row =
        value::row_of(static_cast<value::OperationKind>(released.number));
    EXPECT_EQ(row.arguments.parts, released.parts) << row.name;
  }
}

// Skips fields: `v` is a varint, `b` bytes, `f` flagged bytes, and a digit a number of that size.
inline std::string_view take(Reader& in, std::string_view fields) {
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
    for (std::string& item : items) item = to_short_hex(item);
    std::ranges::sort(items);
  }

  void read_item(Reader& in) {
    static const std::map<int, std::string_view> plain = {
        {1, "8888vvv18818414188"}, {3, "8vv"}, {4, "1vvb"}, {6, ""}, {7, "8"}, {12, "8"}};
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

inline Strings golden_pieces(const std::string& name) {
  Strings pieces = golden_lines(golden_path(name));
  for (std::string& piece : pieces) piece = from_short_hex(piece);
  return pieces;
}

inline std::unique_ptr<Machine> load_golden(const std::string& name, store::Store& store) {
  StateLoader loader(store);
  for (const std::string& piece : golden_pieces(name)) EXPECT_EQ(loader.add(piece).message(), "");
  RAM_CHECK(loader.complete());
  return loader.take();
}

// Returns the items of the file.
inline SnapshotItems expect_golden_snapshot(const std::string& name, Machine& machine) {
  Strings pieces = pieces_of(*machine.freeze(2'000));
  const SnapshotItems written(pieces);
  SnapshotItems golden(golden_pieces(name));
  for (std::string& piece : pieces) piece = to_short_hex(piece);
  EXPECT_EQ(written.items, golden.items) << "The actual pieces are in " << save_lines(name, pieces);
  return golden;
}

}  // namespace ram::machine::testing
