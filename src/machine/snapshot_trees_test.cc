// Trees in snapshots. They are written through Tables, so that no operation is involved.
#include "machine/snapshot_trees.h"

#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/snapshot_codec.h"
#include "machine/testing/testing.h"
#include "tree/draft.h"
#include "value/kind.h"

namespace ram::machine {
namespace {
namespace snapshot_trees_test {

using testing::from_hex;
using testing::pieces_of;
using testing::to_hex;

struct Source {
  // One record that changes `key`.
  template <class Edit>
  void write(std::string_view key, Kind kind, const Edit& edit, std::optional<End> end = {}) {
    auto& tables = const_cast<Tables&>(machine.tables());
    Tables::Table& table = tables.find("t") != nullptr ? *tables.find("t") : tables.make("t");
    const store::Entry* const old = tables.find(table, tables.key(key));
    tree::Drafts drafts(store.tree_allocator());
    tree::Draft& draft =
        old == nullptr ? drafts.create(value::order_of(kind)) : drafts.open(old->tree());
    edit(draft);
    tables.put(table, tables.key(key), old, draft, machine.revision().next(),
               value::type_of(kind, /*is_apart=*/true), end);
    // Takes the same revision, and publishes it.
    const uint64_t last = machine.revision().value;
    const std::string record = testing::record_of(
        NodeId(7), last + 1, last, {testing::Transaction().put("s", "v").bytes()}, 1000, 77);
    RAM_CHECK(machine.apply(machine.applied().next(), record, nullptr, NodeId()));
  }
  void fill(std::string_view key, Kind kind, size_t count, size_t bytes, char letter = 'a') {
    write(key, kind, [&](tree::Draft& draft) {
      for (size_t i = 0; i < count; ++i) {
        const std::string name = std::to_string(i) + std::string(i % 50 == 0 ? bytes : 3, letter);
        if (kind == Kind::kList) {
          draft.insert(i / 2, name, i % 7 == 0);
        } else if (kind == Kind::kSortedSet) {
          draft.set_score(name, static_cast<double>(i % 100) - 50.5, i % 7 == 0);
        } else {
          draft.put(name, kind == Kind::kHash || kind == Kind::kStream ? name : "", i % 7 == 0);
        }
      }
    });
  }

  store::Store store{1};
  Machine machine{store, testing::Node::parameters()};
};

struct Receiver {
  // Returns the loader's error for the pieces, or "" if there is none.
  std::string add(const std::vector<std::string>& pieces) {
    for (const std::string& piece : pieces) {
      if (const Status status = loader.add(piece); !status.ok()) return status.message();
    }
    return loader.complete() ? "" : "incomplete";
  }
  tree::Version tree(std::string_view key) {
    return store.find(*store.find_table("t"), store.key(key))->tree();
  }

  store::Store store{2};
  StateLoader loader{store};
};

constexpr Kind kCollections[] = {Kind::kHash, Kind::kSet,      Kind::kSortedSet,
                                 Kind::kList, Kind::kKeyOrder, Kind::kStream};

TEST(SnapshotTrees, EveryKindComesBackInPiecesOfAnySize) {
  Source source;
  for (const Kind kind : kCollections) source.fill(kind_name(kind), kind, 700, 3'000);
  for (const size_t piece_bytes : {size_t{1}, size_t{8'000}, kStatePieceBytes}) {
    const std::vector<std::string> pieces = pieces_of(*source.machine.freeze(piece_bytes));
    for (const std::string& piece : pieces) EXPECT_LE(piece.size(), piece_bytes + 6'100);
    Receiver receiver;
    ASSERT_EQ(receiver.add(pieces), "");
    EXPECT_EQ(receiver.loader.take()->digest(), source.machine.digest());
    receiver.store.check_invariants();
    for (const Kind kind : kCollections) receiver.tree(kind_name(kind)).check_invariants();
  }
}

TEST(SnapshotTrees, ATreeIsSentAsItWasWhileItIsEditedAndCut) {
  Source source;
  for (const char* const key : {"a", "b", "c"}) source.fill(key, Kind::kSortedSet, 1'500, 300);
  const uint64_t digest = source.machine.digest();
  const std::unique_ptr<FrozenState> frozen = source.machine.freeze(2'000);
  std::vector<std::string> pieces;
  Random random(1);
  for (std::string piece; frozen->next_piece(piece); source.store.tick(1'000)) {
    pieces.push_back(piece);
    source.write(std::string(1, "abc"[random.below(3)]), Kind::kSortedSet, [&](tree::Draft& draft) {
      const uint64_t count = draft.version().count();
      if (random.one_in(8)) draft.cut(count / 8, count);
      draft.set_score(std::to_string(random.below(1'500)) + "aaa", 1);
    });
  }
  EXPECT_GT(pieces.size(), 30);
  Receiver receiver;
  ASSERT_EQ(receiver.add(pieces), "");
  EXPECT_EQ(receiver.loader.take()->digest(), digest);
  while (source.store.tick(1'000) || source.store.tick(1'000)) {
  }
  EXPECT_EQ(source.store.limbo_bytes(), 0);
}

TEST(SnapshotTrees, TheReceiverNeverTakesMoreMemoryThanTheSource) {
  Source source;
  source.fill("h", Kind::kHash, 10'000, 3);
  Receiver receiver;
  for (const std::string& piece : pieces_of(*source.machine.freeze(4'000))) {
    ASSERT_TRUE(receiver.loader.add(piece).ok());
    EXPECT_LE(receiver.store.memory_bytes(), source.store.memory_bytes());
  }
}

TEST(SnapshotTrees, HalfATreeIsGivenUpInSteps) {
  Source source;
  source.fill("l", Kind::kList, 10'000, 300);
  std::vector<std::string> pieces = pieces_of(*source.machine.freeze(4'000));
  pieces.resize(pieces.size() / 2);
  Receiver receiver;
  EXPECT_EQ(receiver.add(pieces), "incomplete");
  const size_t bytes = receiver.store.memory_bytes();
  receiver.loader.give_up();
  EXPECT_GE(receiver.store.memory_bytes(), bytes);
  while (receiver.store.tick(10)) {
  }
  EXPECT_LT(receiver.store.memory_bytes(), bytes / 4);
}

// As in docs/formats/snapshot.md.
constexpr std::string_view kTreeItem = "0a 00 00 017a 01 13 02 243f09a9ae9be762";
constexpr std::string_view kElementsItem = "0b 02 000000000000f03f 0261 0000000000000040 0262";

std::string small_snapshot() {
  Source source;
  source.write("z", Kind::kSortedSet, [](tree::Draft& draft) {
    draft.set_score("b", 2);
    draft.set_score("a", 1);
  });
  return pieces_of(*source.machine.freeze()).at(0);
}

// Returns the loader's error for small_snapshot() with `from` replaced by `to`.
std::string fault_with(std::string_view from, std::string_view to) {
  std::string piece = small_snapshot();
  const size_t at = piece.rfind(from_hex(from));
  if (at == std::string::npos) return "not there: " + to_hex(piece);
  return Receiver().add({piece.replace(at, from_hex(from).size(), from_hex(to))});
}

TEST(SnapshotTrees, VersionThreeHasTheseBytes) {
  const std::string piece = small_snapshot();
  EXPECT_EQ(piece[0], 3);
  EXPECT_NE(piece.find(from_hex(kTreeItem) + from_hex(kElementsItem)), std::string::npos)
      << to_hex(piece);
  EXPECT_EQ(tree::hash_prefix("field"), 4'044'212'895U);
  tree::HeapAllocator heap;
  tree::Drafts drafts(heap);
  tree::Draft& list = drafts.create(tree::Order::kPosition);
  ASSERT_TRUE(list.append({{{.value = "a"}, {.value = "b"}}}));
  EXPECT_EQ(list.version().digest(), 0xb57b7a6ff620b959U);
}

TEST(SnapshotTrees, TheLoaderNamesWhatIsWrong) {
  const std::string order = "snapshot: elements out of order, twice, or without a valid score";
  EXPECT_EQ(fault_with("0262", "0262"), "");
  EXPECT_EQ(fault_with("0000000000000040 0262", "0000000000000000 0262"), order);
  EXPECT_EQ(fault_with("0000000000000040 0262", "0000000000000040 0261"), order);
  EXPECT_EQ(fault_with("0000000000000040 0262", "000000000000f87f 0262"), order);
  EXPECT_EQ(fault_with("40 0262", "40 0263"), "snapshot: the digest of a tree is wrong");
  EXPECT_EQ(fault_with("017a 01 13 02", "017a 01 13 01"), "snapshot: too many elements");
  EXPECT_EQ(fault_with("017a 01 13 02", "017a 01 13 03"), "snapshot: elements are missing");
  EXPECT_EQ(fault_with("017a 01 13 02", "017a 01 13 00"), "snapshot: bad tree");
  EXPECT_EQ(fault_with("017a 01 13", "017a 01 03"), "snapshot: bad tree");
  EXPECT_EQ(fault_with("017a 01 13", "017a 01 10"), "snapshot: the digest of a tree is wrong");
  EXPECT_EQ(fault_with("017a 01 13", "017a 01 17"), "snapshot: bad tree");
  EXPECT_EQ(fault_with(kTreeItem, ""), "snapshot: elements without a tree");
  // The entry of the string "s".
  const std::string type = "snapshot: a value that is not of its type";
  EXPECT_EQ(fault_with("0173 01 00 0176", "0173 01 01 0176"), type);
  EXPECT_EQ(fault_with("0173 01 00 0176", "0173 01 11 0176"), type);
}

TEST(SnapshotTrees, NoChangedByteOfATreeIsAcceptedOrHarmsTheStore) {
  const std::string good = small_snapshot();
  const size_t first = good.find(from_hex(kTreeItem));
  ASSERT_NE(first, std::string::npos);
  for (size_t i = 0; i < from_hex(kTreeItem).size() + from_hex(kElementsItem).size(); ++i) {
    for (const int bit : {0x01, 0x10, 0x80}) {
      std::string piece = good;
      piece[first + i] = static_cast<char>(piece[first + i] ^ bit);
      Receiver receiver;
      EXPECT_NE(receiver.add({piece}), "") << i;
      if (bit == 0x80) receiver.loader.give_up();
    }
  }
}

}  // namespace snapshot_trees_test
}  // namespace
}  // namespace ram::machine
