#include "store/compaction_ceiling.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/sanitizer.h"
#include "store/testing/test_support.h"

namespace ram::store {
namespace {
namespace compaction_ceiling_test {

constexpr size_t kMiB = size_t{1} << 20;
constexpr size_t kLimitBytes = 32 * kMiB;
constexpr size_t kCeilingBytes = kLimitBytes * 12 / 10 + 4 * kMiB;
constexpr size_t kTurnBytes = 256 << 10;

// A full cache that evicts at random. No time passes, so only writes pay for compaction.
class StoreCeiling : public ::testing::Test {
 protected:
  void SetUp() override {
    if (kAddressSanitizer) GTEST_SKIP() << "nothing lies in slabs";
    ceiling.set(kCeilingBytes);
  }
  void write(size_t value_bytes, size_t total_bytes) {
    const std::string value(value_bytes, 'v');
    for (size_t turn = 0; turn < total_bytes / kTurnBytes; ++turn) {
      for (size_t written = 0; written < kTurnBytes; written += value_bytes) {
        keys.push_back(next_key++);
        s.put(std::to_string(keys.back()), value);
        while (s.store().memory_bytes() - s.store().limbo_bytes() > kLimitBytes) evict();
      }
      end_turn();
    }
  }
  void evict() {
    std::swap(keys[random.below(keys.size())], keys.back());
    s.erase(std::to_string(keys.back()));
    keys.pop_back();
  }
  void end_turn() {
    const size_t held = s.slot.held_bytes();
    peak = std::max(peak, held);
    Compaction& compaction = s.store().compaction();
    if (!compaction.is_running() && ceiling.wants_pass(held, compaction)) {
      compaction.start();
      ++passes;
    }
    const size_t budget = ceiling.is_short(held) ? ceiling.charge(held, compaction) : 0;
    EXPECT_LE(budget, CompactionCeiling::kBudgetMax);
    if (budget > 0) move_some_blocks(s.store(), budget);
    s.slot.tick(256);
  }

  Subject s;
  CompactionCeiling ceiling;
  Random random{1};
  std::vector<uint64_t> keys;
  uint64_t next_key = 1'000'000;  // so that all have the same length
  size_t peak = 0;
  size_t passes = 0;
};

TEST_F(StoreCeiling, WritesOfChangingSizesDoNotOutrunCompaction) {
  for (const size_t bytes : {200U, 11'000U, 1'000U, 33'000U, 4'096U, 65'536U, 3'000U, 16'400U}) {
    write(bytes, kLimitBytes);
    EXPECT_LE(peak, kCeilingBytes) << bytes;
  }
  s.store().check_invariants();
}

TEST_F(StoreCeiling, StartsNoPassForDataThatIsDenseAboveTheCeiling) {
  ceiling.set(kLimitBytes / 2);
  write(1'000, 2 * kLimitBytes);
  EXPECT_GT(peak, kLimitBytes);
  EXPECT_EQ(passes, 0U);
}

TEST_F(StoreCeiling, DoesNotRepeatAPassThatCouldNotEmptyItsSlabs) {
  write(10'000, kLimitBytes / 2);
  std::vector<SharedBytes> replies;
  for (size_t left = keys.size() / 2; keys.size() > left;) evict();
  replies.reserve(keys.size());
  for (const uint64_t key : keys) {
    replies.push_back(s.store().find(*s.table, s.store().key(std::to_string(key)))->large()->bytes);
  }
  s.drain();
  const Compaction& compaction = s.store().compaction();
  ceiling.set(kLimitBytes / 4);
  EXPECT_TRUE(ceiling.wants_pass(s.slot.held_bytes(), compaction));
  s.compact();
  ceiling.set(kLimitBytes / 4);
  EXPECT_TRUE(ceiling.is_short(s.slot.held_bytes()));
  EXPECT_FALSE(ceiling.wants_pass(s.slot.held_bytes(), compaction));
}

}  // namespace compaction_ceiling_test
}  // namespace
}  // namespace ram::store
