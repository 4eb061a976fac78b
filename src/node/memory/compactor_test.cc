// When a node compacts its memory.
#include "node/memory/compactor.h"

#include <gtest/gtest.h>

#include <string>

#include "base/sanitizer.h"
#include "machine/testing/testing.h"
#include "node/testing/test_village.h"

namespace ram::node {
namespace {
namespace compactor_test {

using namespace std::chrono_literals;
using machine::testing::Transaction;

class Compacting : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  }
  void write(const Transaction& transaction) {
    const auto ended = village.write(0, transaction.bytes());
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    ASSERT_TRUE((*ended)->ok());
  }
  // Writes `mebibytes` MiB, and deletes 19 of every 20 values.
  void fragment(size_t value_bytes, size_t mebibytes) {
    const size_t keys = (size_t{1} << 20) / value_bytes;
    for (const bool erases : {false, true}) {
      for (size_t part = 0; part < mebibytes; ++part) {
        Transaction edits;
        for (size_t i = part * keys; i < (part + 1) * keys; ++i) {
          const std::string key = std::to_string(value_bytes) + ":" + std::to_string(i);
          if (!erases) edits.put(key, std::string(value_bytes, 'v'));
          if (erases && i % 20 != 0) edits.erase(key);
        }
        write(edits);
      }
    }
  }
  store::CompactionStatus& status() { return village.core(0).node().slot().compaction_status(); }
  // Under the address sanitizer nothing lies in slabs.
  bool has_moved() { return kAddressSanitizer || status().moved_blocks > 0; }

  Village village{1};
};

TEST_F(Compacting, StartsByItselfOnAnIdleNodeAndChangesNoDigest) {
  fragment(1'000, 12);
  const Digest before = village.core(0).reporter().digest();
  village.run(500ms);
  EXPECT_EQ(status().moved_blocks, 0U);
  EXPECT_TRUE(kAddressSanitizer || status().spare_bytes > 8U << 20);
  village.run(1s);
  EXPECT_TRUE(has_moved());
  EXPECT_LT(status().spare_bytes, 1U << 20);
  EXPECT_FALSE(status().is_running);
  EXPECT_EQ(village.core(0).reporter().digest().digest, before.digest);
  EXPECT_EQ(village.core(0).reporter().digest().revision, before.revision);
}

TEST_F(Compacting, DoesNotWaitWhileTheMemoryGrows) {
  fragment(1'000, 12);
  village.run(100ms);
  fragment(1'500, 8);
  village.run(100ms);
  EXPECT_TRUE(has_moved());
}

TEST_F(Compacting, StartsAtATwelfthOfTheData) {
  for (size_t part = 0; part < 22; ++part) {
    Transaction edits;
    for (size_t i = 0; i < 500; ++i) {
      edits.put(std::to_string(100'000 + part * 500 + i), std::string(2'000, 'v'));
    }
    write(edits);
  }
  fragment(1'000, 7);
  village.run(2s);
  EXPECT_TRUE(has_moved());
}

TEST_F(Compacting, LeavesLittleFragmentationAloneUntilItIsAsked) {
  fragment(1'000, 3);
  village.run(10s);
  EXPECT_EQ(status().moved_blocks, 0U);
  status().is_requested = true;
  village.run(2ms);
  EXPECT_FALSE(status().is_requested);
  EXPECT_TRUE(has_moved());
}

}  // namespace compactor_test
}  // namespace
}  // namespace ram::node
