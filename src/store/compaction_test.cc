// Compaction of strings and of the index. trees_test.cc has that of collections.
#include "store/compaction.h"

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "base/sanitizer.h"
#include "store/testing/test_support.h"

namespace ram::store {
namespace {
namespace compaction_test {

constexpr size_t kMiB = size_t{1} << 20;
constexpr size_t kSurvivorOneIn = 20;
// The empty slabs that are kept for reuse, and a few that are partly filled.
constexpr size_t kSlackBytes = 5 * kMiB;

std::string key_of(size_t bytes, size_t i) {
  return std::to_string(bytes) + ":" + std::to_string(i);
}
std::string value_of(size_t bytes, size_t i) {
  return std::string(bytes, static_cast<char>('a' + i % 26));
}

// Writes values of `bytes`, every third with a TTL, and deletes most. Returns how many it wrote.
size_t write_and_thin_out(Subject& s, size_t bytes, size_t total_bytes) {
  const size_t count = total_bytes / (bytes + 40);
  for (size_t i = 0; i < count; ++i) {
    const End end{.at = ElapsedMs(static_cast<int64_t>(1 + mix64(i) % 1'000))};
    s.store().put(*s.table, s.store().key(key_of(bytes, i)), value_of(bytes, i), s.next(), 0,
                  i % 3 == 0 ? std::optional(end) : std::nullopt);
    s.publish();
  }
  for (size_t i = 0; i < count; ++i) {
    if (i % kSurvivorOneIn != 0) s.erase(key_of(bytes, i));
  }
  s.drain();
  s.drain();
  return count;
}

TEST(StoreCompaction, SlabsFollowTheDataWhileSizesDrift) {
  Subject s;
  const Compaction& compaction = s.store().compaction();
  for (const size_t bytes :
       {100U, 1'000U, 2'100U, 4'000U, 4'096U, 9'000U, 13'100U, 16'128U, 33'000U, 65'536U}) {
    const size_t count = write_and_thin_out(s, bytes, 12 * kMiB);
    const size_t used = s.store().memory_bytes();
    const Revision revision = s.store().revision();
    EXPECT_TRUE(kAddressSanitizer || compaction.spare_bytes() > kMiB) << bytes;
    s.compact();
    EXPECT_LE(s.store().held_bytes(), used * 11 / 10 + kSlackBytes) << bytes;
    EXPECT_EQ(s.store().memory_bytes(), used);
    EXPECT_EQ(s.store().revision(), revision);
    s.store().check_invariants();
    for (size_t i = 0; i < count; i += kSurvivorOneIn) {
      ASSERT_EQ(s.get(key_of(bytes, i)), value_of(bytes, i));
    }
  }
}

TEST(StoreCompaction, RoundingTakesLessThanATenthAtAnySize) {
  for (size_t bytes = 2'000; bytes <= 64 << 10; bytes += bytes / 11) {
    Subject s;
    for (size_t i = 0; i < 3 * kMiB / bytes; ++i) s.put(key_of(bytes, i), value_of(bytes, i));
    const size_t used = s.store().memory_bytes();
    EXPECT_GE(s.store().held_bytes(), used) << bytes;
    // Three sizes have a slab that is partly filled.
    EXPECT_TRUE(kAddressSanitizer ||
                s.store().held_bytes() <= used * 11 / 10 + 4 * Slabs::kSlabBytes)
        << bytes << ": " << s.store().held_bytes() << " for " << used;
  }
}

TEST(StoreCompaction, HeldBytesCountValuesFromMallocRoundedUntilTheyAreFreed) {
  Subject s;
  s.put("k", "");
  const size_t held = s.store().held_bytes();
  s.put("k", value_of(kMiB, 0));
  EXPECT_GE(s.store().held_bytes(), held + kMiB + kMiB / 4);
  s.clear();
  EXPECT_GE(s.store().held_bytes(), held + kMiB + kMiB / 4);
  s.compact();
  EXPECT_LE(s.store().held_bytes(), held);
}

TEST(StoreCompaction, AStoreThatWasGivenUpReturnsItsSlabsAsTheyEmpty) {
  Subject s;
  for (size_t i = 0; i < 1'000; ++i) s.put(key_of(40'000, i), value_of(40'000, i));
  const size_t held = s.slot.held_bytes();
  EXPECT_FALSE(s.slot.has_given_up());
  s.slot.replace(std::make_unique<Store>(1));
  EXPECT_TRUE(s.slot.has_given_up());
  EXPECT_GE(s.slot.held_bytes(), held);
  while (s.slot.memory_bytes() > held / 10) s.slot.tick(10);
  EXPECT_LT(s.slot.held_bytes(), held / 2);
  s.drain();
  EXPECT_FALSE(s.slot.has_given_up());
  EXPECT_LT(s.slot.held_bytes(), Slabs::kSlabBytes);
}

TEST(StoreCompaction, AStoreOfSmallValuesThatWasGivenUpShrinksWithEachTick) {
  Subject s;
  write_and_thin_out(s, 200, kMiB);
  for (size_t i = 0; i < 100'000; ++i) s.put(key_of(100, i), value_of(100, i));
  s.drain();
  s.drain();
  const size_t held = s.slot.held_bytes();
  s.slot.replace(std::make_unique<Store>(1));
  for (int ticks = 0; ticks < 5; ++ticks) s.slot.tick(64);
  EXPECT_TRUE(kAddressSanitizer || s.slot.held_bytes() < held - 6 * kMiB) << s.slot.held_bytes();
  s.drain();
  EXPECT_FALSE(s.slot.has_given_up());
}

// As when a node stops just after it has installed a snapshot. ~Blocks() checks that none is left.
TEST(StoreCompaction, AStoreCanBeDestroyedWhileItIsGivenUp) {
  for (int ticks = 1; ticks <= 4; ++ticks) {
    Subject s;
    for (size_t i = 0; i < 10'000; ++i) s.put(key_of(1'000, i), value_of(1'000, i));
    s.drain();
    s.slot.replace(std::make_unique<Store>(1));
    for (int i = 0; i < ticks; ++i) s.slot.tick(64);
    EXPECT_TRUE(s.slot.has_given_up());
  }
}

TEST(StoreCompaction, TakesNoNewSlabAndEndsInOnePassUnderWrites) {
  constexpr size_t kBytes = 500;
  Subject s;
  const size_t count = write_and_thin_out(s, kBytes, 32 * kMiB);
  Compaction& compaction = s.store().compaction();
  const size_t held = s.store().held_bytes() + Slabs::kSlabBytes / 2;  // for the queue of limbo
  Random random(1);
  for (compaction.start(); compaction.is_running();) {
    move_some_blocks(s.store(), 200);
    for (int writes = 0; writes < 20; ++writes) {
      const size_t i = random.below(count / kSurvivorOneIn) * kSurvivorOneIn;
      s.put(key_of(kBytes, i), value_of(kBytes, i));
    }
    ASSERT_LE(s.store().held_bytes(), held);
  }
  s.drain();
  s.drain();
  EXPECT_LE(s.store().held_bytes(), s.store().memory_bytes() + kSlackBytes);
}

TEST(StoreCompaction, WalksNothingWithoutSparseSlabs) {
  Subject s;
  for (size_t i = 0; i < 10'000; ++i) s.put(key_of(100, i), value_of(100, i));
  s.drain();
  s.store().compaction().start();
  EXPECT_EQ(move_some_blocks(s.store(), 10) + move_some_blocks(s.store(), 10), 0U);
  EXPECT_FALSE(s.store().compaction().is_running());
}

TEST(StoreCompaction, AnOldReaderFindsItsVersionBehindACopy) {
  Subject s;
  s.put("k", "old");
  Holder reader(s.slot);
  s.put("k", "new");
  const Entry* const before = s.store().find(*s.table, s.store().key("k"));
  EXPECT_EQ(move_some_blocks(s.store(), 100), 1U);
  EXPECT_NE(s.store().find(*s.table, s.store().key("k")), before);
  EXPECT_EQ(reader.get("k"), "old");
  EXPECT_EQ(s.get("k"), "new");
}

TEST(StoreCompaction, KeepsOneStepAtMostForAStalledReader) {
  Subject s;
  for (size_t i = 0; i < 5'000; ++i) s.put(key_of(1'000, i), value_of(1'000, i));
  s.drain();
  const Holder reader(s.slot);
  for (int step = 0; step < 100; ++step) move_some_blocks(s.store(), 1'000);
  EXPECT_LT(s.store().limbo_bytes(), kMiB / 4);
}

TEST(StoreCompaction, AViewHandsOutEachMovedEntryOnce) {
  Subject s;
  for (size_t i = 0; i < 2'000; ++i) s.put(std::to_string(i), value_of(5 * i, i));
  const std::unique_ptr<FrozenView> view = s.store().freeze();
  std::vector<int> seen(2'000);
  const auto see = [&](const Table&, const Entry& entry) {
    const size_t i = std::stoul(std::string(entry.key()));
    ++seen[i];
    EXPECT_EQ(entry.value(), value_of(5 * i, i));
  };
  for (size_t i = 0; view->next(10, see); ++i) {
    move_some_blocks(s.store(), 1'000);
    s.put(std::to_string(i), "later");
  }
  EXPECT_EQ(seen, std::vector<int>(2'000, 1));
}

TEST(StoreCompaction, ALargeValueOutlivesItsStore) {
  SharedBytes kept;
  {
    Subject s;
    s.put("k", value_of(5'000, 1));
    kept = s.store().find(*s.table, s.store().key("k"))->large()->bytes;
    s.compact(Compaction::Moves::kAll);
  }
  EXPECT_EQ(kept.view(), value_of(5'000, 1));
}

// The readers also keep large values beyond their readings, as replies do, and so free some.
TEST(StoreCompaction, ReadersFindEverySurvivorBesidePasses) {
  constexpr size_t kKeys = 400;
  const std::vector<size_t> sizes = {200, 3'000, 6'000};
  Subject s;
  const auto put_all = [&](size_t bytes) {
    for (size_t i = 0; i < kKeys; ++i) s.put(key_of(bytes, i), value_of(bytes, i));
  };
  for (const size_t bytes : sizes) put_all(bytes);
  std::atomic<bool> is_over{false};
  std::atomic<uint64_t> reads{0};
  const auto read = [&](uint64_t seed) {
    SharedBytes kept;
    for (Random random(seed); !is_over; ++reads) {
      const size_t bytes = sizes[random.below(sizes.size())];
      const size_t i = random.below(kKeys / kSurvivorOneIn) * kSurvivorOneIn;
      const Reading reading(s.slot);
      const Entry* const entry =
          reading.find(*reading.table("t"), reading.store().key(key_of(bytes, i)));
      RAM_CHECK(entry != nullptr && entry->value() == value_of(bytes, i));
      RAM_CHECK(kept.empty() || kept.view().front() == kept.view().back());
      if (entry->large() != nullptr && random.one_in(50)) kept = entry->large()->bytes;
    }
  };
  std::thread one(read, 1);
  std::thread two(read, 2);
  size_t moved = 0;
  for (size_t round = 0; round < 12 || reads < 1'000; ++round) {
    const size_t bytes = sizes[round % sizes.size()];
    put_all(bytes);
    for (size_t i = 0; i < kKeys; ++i) {
      if (i % kSurvivorOneIn != 0) s.erase(key_of(bytes, i));
    }
    moved +=
        s.compact(round % 2 == 0 ? Compaction::Moves::kFromSparseSlabs : Compaction::Moves::kAll);
  }
  is_over = true;
  one.join();
  two.join();
  EXPECT_GT(moved, kKeys);
  s.store().check_invariants();
}

}  // namespace compaction_test
}  // namespace
}  // namespace ram::store
