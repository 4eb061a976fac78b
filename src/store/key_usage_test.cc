#include "store/key_usage.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <thread>

#include "base/random.h"

namespace ram::store {
namespace {
namespace key_usage_test {

using Mode = KeyUsage::Mode;

struct Usage {
  explicit Usage(Mode wanted) : mode(wanted) { settle(); }

  void settle() {
    while (usage.tick(mode, keys, Revision(revision))) {
    }
    usage.tick(mode, keys, Revision(revision));  // frees the old table
  }
  void read(uint64_t key, int times = 1) {
    for (; times > 0; --times) usage.on_read("t", mix64(key), static_cast<uint32_t>(random.next()));
  }
  void write_others(size_t count, bool are_new = true) {
    for (; count > 0; --count) usage.on_write("other", mix64(++revision), are_new);
    settle();
  }
  KeyUsage::Rank rank(uint64_t key) const {
    return usage.rank(KeyUsage::id_of("t", mix64(key)), Revision(1));
  }

  Blocks blocks;
  Mode mode;
  size_t keys = 640;
  uint64_t revision = 100;
  Random random{1};
  KeyUsage usage{blocks};
};

TEST(KeyUsage, AHotKeyIsTouchedOnceUntilOthersAreWritten) {
  Usage node(Mode::kRecency);
  node.read(1, 1'000);
  EXPECT_EQ(node.usage.take_touches().size(), 1U);
  node.write_others(11);
  node.read(2);
  EXPECT_TRUE(node.rank(3) < node.rank(1));
  EXPECT_TRUE(node.rank(1) < node.rank(2));
  node.read(1, 1'000);
  EXPECT_EQ(node.usage.take_touches().size(), 2U);
}

TEST(KeyUsage, CountsGrowEverSlowerAndDecayWithNewKeys) {
  Usage node(Mode::kFrequency);
  node.read(1, 8);
  node.read(2, 10'000);
  EXPECT_EQ(node.rank(1).count, 8);
  EXPECT_NEAR(node.rank(2).count, 37, 10);
  EXPECT_EQ(node.usage.queued(), 8U + node.rank(2).count);
  node.write_others(4 * node.keys);
  EXPECT_EQ(node.rank(1).count, 4);
  node.write_others(64 * node.keys, /*are_new=*/false);
  EXPECT_EQ(node.rank(1).count, 2);
}

TEST(KeyUsage, OneTouchMakesUpForLostOnesAndMayBeRepeated) {
  Usage reader(Mode::kFrequency);
  Usage writer(Mode::kFrequency);
  reader.read(1, 5);
  reader.usage.take_touches();
  reader.read(1);
  const auto touches = reader.usage.take_touches();
  writer.usage.merge(touches);
  writer.usage.merge(touches);
  EXPECT_EQ(writer.rank(1).count, 6);
  EXPECT_EQ(writer.usage.queued(), 0U);
}

TEST(KeyUsage, TheQueueIsBounded) {
  Usage node(Mode::kRecency);
  for (uint64_t key = 0; key < 2 * KeyUsage::kQueuedMax; ++key) node.read(key);
  EXPECT_EQ(node.usage.take_touches().size(), KeyUsage::kQueuedMax);
}

TEST(KeyUsage, AnOldStampDoesNotWrapAround) {
  Usage node(Mode::kRecency);
  node.read(1);
  for (int step = 0; step < 8; ++step) {
    node.revision += uint64_t{1} << 30U;
    node.write_others(4 * node.keys);
    EXPECT_LT(node.rank(1).used_at, node.revision - 1'000'000'000);
  }
}

TEST(KeyUsage, ResizingKeepsTheCellsAndTurningOffFreesThem) {
  Usage node(Mode::kFrequency);
  for (uint64_t key = 0; key < 200; ++key) node.read(key, 3);
  for (const size_t keys : {size_t{65'536}, size_t{2'048}}) {
    node.keys = keys;
    node.usage.tick(node.mode, keys, Revision(node.revision));
    EXPECT_LE(node.blocks.live(), 8 * 65'536U) << "both tables count";
    node.settle();
    EXPECT_EQ(node.blocks.live(), 8 * keys);
    for (uint64_t key = 0; key < 200; ++key) EXPECT_EQ(node.rank(key).count, 3);
  }
  node.mode = Mode::kOff;
  node.settle();
  EXPECT_EQ(node.blocks.live(), 0U);
}

TEST(KeyUsage, ATableOutlivesItsReaders) {
  Usage node(Mode::kFrequency);
  std::atomic<bool> is_done = false;
  std::thread reader([&] {
    for (uint64_t key = 0; key < 100'000; ++key) {
      EpochDomain::Slot& slot = epochs.enter();
      node.read(key);
      epochs.exit(slot);
    }
    is_done = true;
  });
  for (size_t round = 0; round < 1'000 && !is_done; ++round) {
    node.mode = static_cast<Mode>(round % 3);
    node.keys = round % 2 == 0 ? 10 : 4'000;
    node.settle();
    node.usage.take_touches();
  }
  reader.join();
  node.mode = Mode::kRecency;
  node.keys = 10;
  node.settle();
  EpochDomain::Slot& slot = epochs.enter();
  const size_t bytes = node.blocks.bytes();
  node.mode = Mode::kOff;
  node.settle();
  EXPECT_EQ(node.blocks.bytes(), bytes);
  epochs.exit(slot);
  node.settle();
  EXPECT_LT(node.blocks.bytes(), bytes);
}

}  // namespace key_usage_test
}  // namespace
}  // namespace ram::store
