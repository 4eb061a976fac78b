// Trees in a store: versions, holders, views, accounting, sweeps, and readers beside the writer.
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/sanitizer.h"
#include "store/testing/test_support.h"
#include "tree/draft.h"

namespace ram::store {
namespace {

using Scores = std::map<std::string, double>;
using SortedSets = std::map<std::string, Scores>;

constexpr uint8_t kTreeType = 0x13;

Scores scores_in(const tree::Version& version) {
  Scores scores;
  for (tree::Cursor cursor = version.cursor_at(0); cursor.valid(); cursor.next()) {
    scores.emplace(cursor.element().key, cursor.element().score());
  }
  return scores;
}

std::string member_named(uint64_t number) {
  return std::string(number % 16 == 0 ? 300 : 10, 'm') + std::to_string(number);
}

struct TreeSubject : Subject {
  const Entry* find(std::string_view key) { return store().find(*table, store().key(key)); }
  tree::Draft& open(std::string_view key) {
    const Entry* const entry = find(key);
    return entry == nullptr ? drafts.create(tree::Order::kScored) : drafts.open(entry->tree());
  }
  void write(std::string_view key, tree::Draft& draft, std::optional<End> end = std::nullopt) {
    if (draft.version().empty()) {
      store().erase(*table, store().key(key), next());
    } else {
      store().put(*table, store().key(key), draft, next(), kTreeType, end);
    }
  }
  void finish() {
    drafts.clear();
    publish();
  }
  // Member i gets the score i + shift.
  void fill(std::string_view key, uint64_t first, uint64_t last, double shift = 0) {
    tree::Draft& draft = open(key);
    for (uint64_t i = first; i < last; ++i) {
      draft.set_score(member_named(i), static_cast<double>(i) + shift);
    }
    write(key, draft);
    finish();
  }
  void cut(std::string_view key, uint64_t first, uint64_t last) {
    tree::Draft& draft = open(key);
    draft.cut(first, last);
    write(key, draft, End{});
    finish();
  }
  void rename(std::string_view from, std::string_view to, bool erases_first) {
    tree::Draft& draft = open(from);
    if (erases_first) store().erase(*table, store().key(from), next());
    write(to, draft);
    if (!erases_first) store().erase(*table, store().key(from), next());
    finish();
  }
  size_t live_bytes() { return store().memory_bytes() - store().limbo_bytes(); }
  void settle() {
    drain();
    drain();
    store().check_invariants();
  }

  tree::Drafts drafts{store().tree_allocator(), {.leaf_bytes = 256, .children = 8}};
};

tree::Version tree_seen_by(const Reading& reading, std::string_view key) {
  return reading.find(*reading.table("t"), reading.store().key(key))->tree();
}

// Reads a view in steps, and each tree some time after its entry.
struct ViewReader {
  bool step() {
    if (!held.empty()) {
      const auto& [key, version] = *held.begin();
      EXPECT_TRUE(read.emplace(key, scores_in(version)).second);
      view->release(version);
      held.erase(held.begin());
      return true;
    }
    const auto hold = [&](const Table&, const Entry& entry) {
      held.emplace(entry.key(), view->hold(entry));
    };
    return view->next(1, hold) || !held.empty();
  }

  std::unique_ptr<FrozenView> view;
  SortedSets expected;
  SortedSets read = {};
  std::map<std::string, tree::Version> held = {};
};

TEST(StoreTrees, AnOldReaderFindsOldScoresAfterEditsCutsAndErasure) {
  TreeSubject s;
  s.fill("z", 0, 3'000);
  {
    const Reading old(s.slot);
    s.fill("z", 0, 100, 0.5);
    s.cut("z", 200, 2'900);
    s.settle();
    s.erase("z");
    s.settle();
    s.fill("other", 0, 3'000, 7);  // takes whatever was freed
    tree_seen_by(old, "z").check_invariants();
    EXPECT_EQ(tree_seen_by(old, "z").count(), 3'000);
    EXPECT_EQ(tree_seen_by(old, "z").find(member_named(50))->score(), 50);
  }
  s.settle();
  EXPECT_EQ(s.store().limbo_bytes(), 0);
}

TEST(StoreTrees, AnErasedTreeStopsBeingLiveAtOnceAndIsFreedInSteps) {
  TreeSubject s;
  const size_t empty = s.live_bytes();
  s.fill("z", 0, 5'000);
  EXPECT_EQ(s.live_bytes() - empty, s.find("z")->cost());
  EXPECT_EQ(s.store().collections(), 1);
  s.erase("z");
  EXPECT_EQ(s.live_bytes(), empty);
  EXPECT_EQ(s.store().collections(), 0);
  size_t ticks = 0;
  while (s.slot.tick(10)) ++ticks;
  EXPECT_GT(ticks, 100);
  s.settle();
  EXPECT_EQ(s.store().memory_bytes(), empty);
}

TEST(StoreTrees, RenamingMakesNoBlockAndFreesNone) {
  TreeSubject s;
  s.fill("a", 0, 2'000);
  const size_t bytes = s.store().memory_bytes();
  s.rename("a", "b", /*erases_first=*/true);
  s.rename("b", "c", /*erases_first=*/false);
  EXPECT_LT(s.store().limbo_bytes(), 1'000);
  s.settle();
  EXPECT_EQ(s.store().memory_bytes(), bytes);
  s.find("c")->tree().check_invariants();
}

TEST(StoreTrees, WritesFreeAsMuchAsTheyRetireWithoutTicks) {
  TreeSubject s;
  s.fill("z", 0, 5'000);
  for (uint64_t i = 0; i < 3'000; ++i) s.fill("z", i, i + 1, 0.5);
  EXPECT_LT(s.store().limbo_bytes(), kLimboBatchBytes);
  for (int round = 0; round < 40; ++round) {
    s.fill("short-lived", 0, 1'000);
    s.erase("short-lived");
  }
  EXPECT_LT(s.store().limbo_bytes(), 3 * kLimboBatchBytes);
}

TEST(StoreTrees, BlocksThatNoReaderCouldSeeAreFreedWhenTheirTransactionEnds) {
  TreeSubject s;
  s.fill("z", 0, 3'000);
  s.settle();
  const Reading old(s.slot);
  constexpr size_t kEdits = 200;
  for (size_t i = 1; i <= kEdits; ++i) {
    tree::Draft& draft = s.open("z");
    draft.set_score(member_named(7), 1.0 / static_cast<double>(i));
    s.write("z", draft);
    s.drafts.clear();
  }
  s.publish();
  EXPECT_LT(s.store().limbo_bytes(), kEdits * 200);  // the entries, and the first paths
  tree_seen_by(old, "z").check_invariants();
  EXPECT_EQ(tree_seen_by(old, "z").find(member_named(7))->score(), 7);
}

TEST(StoreTrees, ALargeCutStopsBeingLiveAtOnceAndTicksSweepTheIndex) {
  TreeSubject s;
  s.fill("z", 0, 6'000);
  const size_t whole = s.live_bytes();
  s.cut("z", 0, 5'400);
  EXPECT_LT(s.live_bytes(), whole / 5);
  EXPECT_EQ(s.find("z")->tree().stale_members(), 5'400);
  s.fill("z", 10, 20, 0.5);
  s.rename("z", "renamed", /*erases_first=*/true);
  s.settle();
  EXPECT_EQ(s.find("renamed")->tree().stale_members(), 0);
  EXPECT_EQ(s.find("renamed")->tree().find(member_named(10))->score(), 10.5);
  EXPECT_EQ(s.store().limbo_bytes(), 0);
}

TEST(StoreTrees, ACaptureOfADiscardedDraftLivesAsLongAsAnEarlierReading) {
  TreeSubject s;
  s.fill("z", 0, 500);
  {
    const Reading before(s.slot);
    before.keep_long();
    tree::Draft& draft = s.open("z");
    draft.set_score("new", -1);
    const tree::Version captured = draft.capture();
    draft.cut(0, 400);
    s.drafts.clear();
    s.erase("z");
    s.drain();
    s.fill("other", 0, 500, 7);
    captured.check_invariants();
    EXPECT_EQ(captured.at(0).key, "new");
  }
  s.settle();
  EXPECT_EQ(s.store().limbo_bytes(), 0);
}

TEST(StoreTrees, AViewKeepsNoMoreThanWhatItSawAndCountsAnErasedTree) {
  TreeSubject s;
  s.fill("z", 0, 2'000);
  const size_t cost = s.find("z")->cost();
  const std::unique_ptr<FrozenView> view = s.store().freeze();
  s.fill("z", 0, 1, 0.5);
  s.rename("z", "y", /*erases_first=*/true);
  EXPECT_LT(view->kept_bytes(), 5'000);
  for (uint64_t round = 1; round <= 10; ++round) {
    s.fill("y", round * 2'000, (round + 1) * 2'000);
    s.cut("y", 0, 2'000);
    s.drain();
  }
  const size_t kept = view->kept_bytes();
  EXPECT_GT(kept, cost / 3);
  EXPECT_LT(kept, cost * 2 / 3);  // the member index is not kept
  const size_t erased = s.find("y")->tree_cost();
  s.erase("y");
  EXPECT_EQ(view->kept_bytes(), kept + erased);
}

TEST(StoreTrees, LongMembersAreStoredOnceAndAViewKeepsThemAfterAnyRemoval) {
  constexpr uint64_t kMembers = 3 * tree::Draft::kEagerCutMax;
  const auto add_all = [](tree::Draft& draft, char letter) {
    for (uint64_t i = 0; i < kMembers; ++i) {
      draft.set_score(std::to_string(i) + std::string(400, letter), static_cast<double>(i));
    }
  };
  for (const uint64_t removed : {uint64_t{1}, uint64_t{100}, kMembers / 2, kMembers}) {
    TreeSubject s;
    const auto edit = [&s](std::string_view key, auto change) {
      tree::Draft& draft = s.open(key);
      change(draft);
      s.write(key, draft);
      s.finish();
    };
    edit("z", [&](tree::Draft& draft) { add_all(draft, 'a'); });
    ViewReader reader{s.store().freeze(), {{"z", scores_in(s.find("z")->tree())}}};
    edit("z", [&](tree::Draft& draft) {
      draft.cut(0, removed);
      draft.set_score("new", 0);
    });
    EXPECT_LT(s.find("z")->cost(), (kMembers - removed + 1) * 550);
    s.settle();
    edit("other", [&](tree::Draft& draft) { add_all(draft, 'b'); });  // takes whatever was freed
    while (reader.step()) {
    }
    EXPECT_TRUE(reader.read == reader.expected) << removed;
  }
}

TEST(StoreTrees, ViewsShowTheirMomentWhateverHappensToTrees) {
  TreeSubject s;
  Random random(1);
  SortedSets model;
  std::vector<ViewReader> readers;
  const auto any_key = [&] { return "k" + std::to_string(random.below(8)); };
  for (int step = 0; step < 2'500; ++step) {
    const std::string key = any_key();
    const uint64_t what = random.below(100);
    if (what < 60 || !model.contains(key)) {
      const uint64_t first = random.below(300);
      const uint64_t last = first + random.between(1, 30);
      s.fill(key, first, last, step);
      for (uint64_t i = first; i < last; ++i) {
        model[key][member_named(i)] = static_cast<double>(i) + step;
      }
    } else if (what < 75) {
      const tree::Version version = s.find(key)->tree();
      const uint64_t first = random.below(version.count());
      const uint64_t last = random.between(first, version.count());
      for (uint64_t i = first; i < last; ++i) model[key].erase(std::string(version.at(i).key));
      if (model[key].empty()) model.erase(key);
      s.cut(key, first, last);
    } else if (const std::string to = any_key(); what < 85 && to != key) {
      s.rename(key, to, random.one_in(2));
      model[to] = model.extract(key).mapped();
    } else if (what == 85) {
      s.clear();
      model.clear();
    } else if (readers.size() < 4) {
      readers.push_back({s.store().freeze(), model});
    }
    s.slot.tick(random.below(40));
    move_some_blocks(s.store(), random.between(1, 200));
    if (readers.empty() || !random.one_in(2)) continue;
    const auto reader = readers.begin() + static_cast<ptrdiff_t>(random.below(readers.size()));
    const bool is_read = !reader->step();
    ASSERT_TRUE(!is_read || reader->read == reader->expected) << step;
    if (is_read || random.one_in(50)) readers.erase(reader);
    s.store().check_invariants();
  }
  readers.clear();
  s.settle();
  EXPECT_EQ(s.store().limbo_bytes(), 0);
  for (const auto& [key, scores] : model) EXPECT_TRUE(scores_in(s.find(key)->tree()) == scores);
}

// With long elements and long separators. Some fields of the hash have deadlines.
void add_elements(tree::Draft& draft, uint64_t first, uint64_t last) {
  for (uint64_t i = first; i < last; ++i) {
    const std::string key = std::string(i % 4 == 0 ? 300 : 20, 'k') + std::to_string(i);
    const std::string value(i % 64 == 0 ? 5'000 : 40, 'v');
    const tree::Order order = draft.version().order;
    if (order == tree::Order::kPosition) {
      draft.insert(draft.version().count(), key + value);
    } else if (order == tree::Order::kScored) {
      draft.set_score(key, static_cast<double>(i % 7));
    } else {
      draft.put(key, value, /*flag=*/order == tree::Order::kHashed && i % 5 == 0);
    }
  }
}

TEST(StoreTrees, CompactionEmptiesTheSlabsOfLargeAndSmallTreesOfEveryOrder) {
  using tree::Order;
  for (const Order order : {Order::kPosition, Order::kBytes, Order::kHashed, Order::kScored}) {
    for (const uint64_t trees : {20U, 20'000U}) {
      TreeSubject s;
      const uint64_t elements = 40'000 / trees;
      // They grow side by side, so that their blocks share slabs.
      for (uint64_t first = 0; first < elements; first += 10) {
        for (uint64_t i = 0; i < trees; ++i) {
          const std::string key = std::to_string(i);
          tree::Draft& draft = first == 0 ? s.drafts.create(order) : s.open(key);
          add_elements(draft, first + 1, std::min(first + 10, elements) + 1);
          s.write(key, draft, End{});
          s.finish();
        }
      }
      for (uint64_t i = 0; i < trees; ++i) {
        if (i % 10 != 0) s.erase(std::to_string(i));
      }
      s.settle();
      const size_t live = s.live_bytes();
      const uint64_t digest = s.find("0")->tree().digest();
      Compaction& compaction = s.store().compaction();
      const size_t spare = compaction.spare_bytes();
      EXPECT_TRUE(kAddressSanitizer || spare > live) << spare;
      s.compact();
      // Empty slabs that are kept for reuse do not count as spare.
      EXPECT_LE(compaction.spare_bytes(), 4 * Slabs::kSlabBytes) << trees << " of " << spare;
      s.compact(Compaction::Moves::kAll);
      s.settle();
      EXPECT_EQ(s.store().memory_bytes(), live);
      EXPECT_EQ(s.find("0")->tree().digest(), digest);
      for (uint64_t i = 0; i < trees; i += 10) s.find(std::to_string(i))->tree().check_invariants();
    }
  }
}

TEST(StoreTrees, CompactionTakesManyStepsForOneTreeAndKeepsItsStaleMembers) {
  TreeSubject s;
  s.fill("z", 0, 6'000);
  s.cut("z", 0, 2'000);
  const Scores scores = scores_in(s.find("z")->tree());
  size_t steps = 0;
  do {
    EXPECT_LT(move_some_blocks(s.store(), 100), 40U);
    ++steps;
  } while (s.store().compaction().is_running());
  EXPECT_GT(steps, 50U);
  EXPECT_EQ(s.find("z")->tree().stale_members(), 2'000);
  s.find("z")->tree().check_invariants();
  s.settle();
  EXPECT_TRUE(scores_in(s.find("z")->tree()) == scores);
}

TEST(StoreTrees, CompactionAddsNothingToWhatAViewKeeps) {
  TreeSubject s;
  s.fill("old", 0, 2'000);
  ViewReader reader{s.store().freeze(), {{"old", scores_in(s.find("old")->tree())}}};
  s.fill("new", 0, 2'000);
  EXPECT_GT(s.compact(Compaction::Moves::kAll), 200U);
  ASSERT_EQ(reader.view->kept_bytes(), 0);
  while (reader.step()) {
  }
  EXPECT_TRUE(reader.read == reader.expected);
}

TEST(StoreTrees, AReplacedStoreIsFreedInStepsWithWhateverWaitsInIt) {
  StoreSlot slot(std::make_unique<Store>(1));
  Store& store = slot.current();
  Table& table = *store.make_table("t");
  for (const uint64_t revision : {1U, 2U}) {
    tree::Drafts drafts(store.tree_allocator());
    const Entry* const entry = store.find(table, store.key("z"));
    tree::Draft& draft =
        entry != nullptr ? drafts.open(entry->tree()) : drafts.create(tree::Order::kScored);
    for (uint64_t i = 0; revision == 1 && i < 20'000; ++i) draft.set_score(member_named(i), 0);
    if (revision == 2) draft.cut(0, 10'000);
    store.put(table, store.key("z"), draft, Revision(revision), kTreeType);
    store.publish(Revision(revision), LogIndex(revision));
  }
  slot.replace(std::make_unique<Store>(1));
  size_t ticks = 0;
  while (slot.tick(10)) ++ticks;
  EXPECT_GT(ticks, 100);
  EXPECT_EQ(slot.memory_bytes(), slot.current().memory_bytes());
}

// The set is a window of numbers that moves up, so a reader knows every member from the first.
TEST(StoreTrees, ReadersSeeWholeVersionsBesideEditsCutsSweepsAndCompaction) {
  TreeSubject s;
  constexpr uint64_t kStep = tree::Draft::kEagerCutMax + 100;
  s.fill("z", 0, kStep);
  std::atomic<bool> is_over{false};
  std::atomic<uint64_t> reads{0};
  const auto read = [&](uint64_t seed) {
    for (Random random(seed); !is_over; ++reads) {
      const Reading reading(s.slot);
      if (random.one_in(4)) reading.keep_long();
      const auto first = static_cast<uint64_t>(tree_seen_by(reading, "z").at(0).score());
      for (int lookups = 0; lookups < 20; ++lookups) {
        const tree::Version version = tree_seen_by(reading, "z");
        const uint64_t i = first - std::min(first, kStep) + random.below(3 * kStep);
        const std::optional<tree::Element> found = version.find(member_named(i));
        RAM_CHECK(found.has_value() == (i >= first && i < first + version.count()));
        RAM_CHECK(!found || version.rank(found->bound()) == i - first);
      }
    }
  };
  std::thread one(read, 1);
  std::thread two(read, 2);
  for (uint64_t end = kStep; end < 15 * kStep || reads < 200;) {
    for (const uint64_t goal = end + kStep; end < goal; end += 4) {
      s.fill("z", end, end + 4);
      if (end % 64 == 0) s.slot.tick(64);
      if (end % 32 == 0) move_some_blocks(s.store(), 500);
    }
    s.cut("z", 0, kStep);
  }
  is_over = true;
  one.join();
  two.join();
  s.settle();
  EXPECT_EQ(s.store().limbo_bytes(), 0);
}

}  // namespace
}  // namespace ram::store
