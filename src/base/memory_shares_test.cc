#include "base/memory_shares.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "base/memory_room.h"

namespace ram {
namespace {
namespace memory_shares_test {

constexpr uint64_t kMiB = uint64_t{1} << 20U;

uint64_t sum_of(const MemoryShares& all) {
  return all.data + all.old_versions + all.log + all.transfer_log + all.history + all.replies +
         all.writes + all.peer_queue + all.disk_queue + all.allocator;
}

TEST(MemoryShares, AContainerOf256MiBHolds128MiBOfData) {
  EXPECT_LE(least_room(128 * kMiB), 244 * kMiB);
  EXPECT_GE(largest_limit(256 * kMiB), 137 * kMiB);
  EXPECT_EQ(largest_limit(60 * kMiB), 0U);
  EXPECT_GT(least_room(UINT64_MAX), least_room(kMiB << 30U));
  for (uint64_t limit = kMiB; limit < kMiB << 24U; limit += limit / 3 + 1) {
    EXPECT_EQ(largest_limit(least_room(limit)), limit);
  }
}

TEST(MemoryShares, TheyAddUpToTheRoomLessTheProgram) {
  for (uint64_t limit = kMiB; limit < kMiB << 20U; limit += limit / 2) {
    for (uint64_t room = least_room(limit); room < process_bytes(limit); room += room / 7) {
      const MemoryShares all = MemoryShares::of_server(room, limit);
      ASSERT_TRUE(all.is_tight());
      EXPECT_EQ(sum_of(all), room - 32 * kMiB) << limit << " in " << room;
      EXPECT_GE(all.data, limit + limit / 5);
      EXPECT_GE(all.history, 8 * kMiB);
      EXPECT_GE(all.replies, 4 * kMiB);
    }
  }
}

TEST(MemoryShares, NoneAppliesWithRoomForEveryUsualBound) {
  for (const uint64_t limit : {kMiB, 128 * kMiB, 16'384 * kMiB}) {
    const MemoryShares all = MemoryShares::of_server(process_bytes(limit), limit);
    EXPECT_FALSE(all.is_tight());
    EXPECT_EQ(all.log, MemoryShares::kAny);
    EXPECT_EQ(all.history, MemoryShares::kAny);
    EXPECT_EQ(all.write_payloads(), MemoryShares::kAny);
  }
}

TEST(MemoryShares, ALimitThatDoesNotFitGetsThoseOfTheLargestThatDoes) {
  const uint64_t room = 512 * kMiB;
  const MemoryShares fitting = MemoryShares::of_server(room, largest_limit(room));
  for (const uint64_t limit : {room, UINT64_MAX}) {
    EXPECT_EQ(MemoryShares::of_server(room, limit).log, fitting.log);
    EXPECT_EQ(MemoryShares::of_server(room, limit).data, fitting.data);
  }
  EXPECT_GT(MemoryShares::of_server(20 * kMiB, kMiB).log, kMiB);
}

TEST(MemoryShares, TwoCopiesFitLongBeforeEveryUsualBoundDoes) {
  const uint64_t limit = 128 * kMiB;
  EXPECT_FALSE(MemoryShares::of_server(256 * kMiB, limit).fits_two_copies());
  EXPECT_TRUE(MemoryShares::of_server(4 * limit + 64 * kMiB, limit).fits_two_copies());
}

TEST(MemoryShares, AnEmbeddedNodeKeepsHalfOfItsLimitBesideTheData) {
  for (uint64_t limit = kMiB; limit < kMiB << 20U; limit *= 3) {
    const MemoryShares all = MemoryShares::of_embedded_node(limit);
    EXPECT_FALSE(all.is_tight());
    EXPECT_EQ(all.log + all.transfer_log + all.history, limit / 2);
  }
}

}  // namespace memory_shares_test
}  // namespace
}  // namespace ram
