// The memory limit, and what happens when the data reaches it.
#include "node/memory/memory_budget.h"
#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {
namespace core_memory_test {

using value::testing::Transaction;

constexpr size_t kMiB = size_t{1} << 20;

class Memory : public ::testing::Test {
 protected:
  // Starts three nodes, the last with a memory limit of `last_allows`.
  void begin(size_t last_allows, WhenFull when_full = WhenFull::kRefuse) {
    for (size_t at = 0; at < 3; ++at) village.kill(at);
    for (size_t at = 0; at < 3; ++at) {
      village.set_memory(at, at == 2 ? last_allows : 64 * kMiB, when_full);
      village.start(at);
    }
    ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  }
  Status write(size_t at, const Transaction& transaction) {
    const auto ended = village.write(at, transaction.bytes());
    EXPECT_TRUE(village.until([&] { return ended->has_value(); }));
    return **ended;
  }
  // Writes values of 16 KiB until one is refused. Returns how many were accepted.
  size_t fill(size_t at, size_t most, Status& refused) {
    for (size_t i = 0; i < most; ++i) {
      refused = write(at, Transaction().put("k" + std::to_string(i), value));
      if (!refused.ok()) return i;
    }
    return most;
  }

  const std::string value = std::string(16 << 10, 'v');
  Village village{3};
};

TEST_F(Memory, WhatWasOverwrittenTakesNoRoomFromTheNextWrite) {
  begin(kMiB);
  const size_t leader = village.leader();
  Status refused;
  ASSERT_LT(fill(leader, 100, refused), 100U);
  ASSERT_TRUE(write(leader, Transaction().erase("k0").erase("k1")).ok());
  village.run(1s);
  for (int i = 0; i < 50; ++i) {
    const auto ended = village.write(leader, Transaction().put("k2", value).bytes());
    while (!*ended) village.run(1ms);
    ASSERT_TRUE((*ended)->ok()) << i;
  }
}

TEST_F(Memory, RoomThatAnAcknowledgedWriteMadeCountsAtEveryNode) {
  begin(kMiB);
  const size_t leader = village.leader();
  Status refused;
  ASSERT_LT(fill(leader, 100, refused), 100U);
  village.run(1s);
  for (int i = 0; i < 20; ++i) {
    const auto erased = village.write(leader, Transaction().erase("k0").erase("k1").bytes());
    while (!*erased) village.run(1ms);
    ASSERT_TRUE(write((leader + 1) % 3, Transaction().put("k0", value)).ok()) << i;
    fill(leader, 2, refused);
    village.run(100ms);
  }
}

TEST_F(Memory, TheLeastThatAMemberAllowsIsForAll) {
  begin(4 * kMiB);
  for (size_t at = 0; at < 2; ++at) {
    Status refused;
    EXPECT_LE(fill(at, 1'000, refused), 4 * kMiB / value.size());
    EXPECT_EQ(refused.code(), Code::kOutOfMemory);
    EXPECT_NE(refused.message().find("limit of n2 is reached"), std::string::npos)
        << refused.message();
  }
  EXPECT_TRUE(write(0, Transaction().erase("k1")).ok());
}

TEST_F(Memory, EachNodeWarnsOnceThatItIsNearlyFull) {
  begin(4 * kMiB);
  constexpr std::string_view kWarning = "% of the memory limit";
  Status refused;
  const size_t all = fill(0, 1'000, refused);
  ASSERT_TRUE(village.until([&] { return village.lines_with(kWarning) == 3; }));
  village.run(std::chrono::seconds(5));
  EXPECT_EQ(village.lines_with(kWarning), 3U);
  for (size_t i = 0; i < all / 2; ++i) {
    ASSERT_TRUE(write(0, Transaction().erase("k" + std::to_string(i))).ok());
  }
  village.run(std::chrono::seconds(5));
  (void)fill(0, 1'000, refused);
  EXPECT_TRUE(village.until([&] { return village.lines_with(kWarning) == 6; }));
}

TEST_F(Memory, ANodeWithTooLowAMemoryLimitCannotJoin) {
  begin(64 * kMiB);
  Status refused;
  ASSERT_EQ(fill(0, 400, refused), 400u);
  village.kill(2);
  village.set_memory(2, 4 * kMiB);
  village.start(2);
  ASSERT_TRUE(village.until([&] {
    return village.core(2).status(village.now()).waiting_for.find("--max-memory of this node") !=
           std::string::npos;
  }));
  EXPECT_TRUE(write(0, Transaction().put("k", value)).ok());
}

TEST_F(Memory, WhatEndsFirstMakesRoom) {
  begin(8 * kMiB, WhenFull::kExpireFirst);
  ASSERT_TRUE(write(0, Transaction().put("stays", value)).ok());
  constexpr size_t kWrites = 2'000;
  for (size_t i = 0; i < kWrites; ++i) {
    const auto ttl_ms = static_cast<int64_t>(1'000'000 + 1'000 * i);
    const Status status =
        write(i % 3, Transaction().put_for("k" + std::to_string(i), value, ttl_ms));
    ASSERT_TRUE(status.ok()) << i << ": " << status.message();
  }
  village.run(1s);
  EXPECT_EQ(village.read(1, "stays"), value);
  EXPECT_EQ(village.read(1, "k0"), "(absent)");
  EXPECT_EQ(village.read(1, "k" + std::to_string(kWrites - 1)), value);
  // No more keys are evicted than necessary.
  EXPECT_GE(village.ending(1), 6 * kMiB / value.size());
  uint64_t evicted = 0;
  for (size_t at = 0; at < 3; ++at) {
    evicted += village.core(at).status(village.now()).evicted_keys;
  }
  EXPECT_EQ(evicted, kWrites - village.ending(1));
  EXPECT_EQ(village.core(0).status(village.now()).memory_bytes_max, 8 * kMiB);
  ASSERT_TRUE(village.until([&] { return village.visible(0) == village.visible(1); }));
  EXPECT_EQ(village.core(0).reporter().digest().digest, village.core(1).reporter().digest().digest);
}

TEST(Eviction, NamesTheKeysThatEndNextOnceEachAndNoMoreThanItNeeds) {
  constexpr size_t kKeys = kExpiredPerRecordMax + 100;
  const auto name = [](size_t i) { return std::to_string(10'000 + i); };
  store::Store store(1);
  store::Table& table = *store.make_table("t");
  size_t each = 0;
  for (size_t i = 0; i < kKeys; ++i) {
    const End end{.at = ElapsedMs(static_cast<int64_t>(1 + i))};
    each = store.put(table, store.key(name(i)), "v", Revision(1), 0, end).cost();
  }
  store.publish(Revision(1), LogIndex(1));
  while (store.tick(1'000)) {
  }
  for (const size_t needed : {1U, 4U, 5U, 100U, 999U, 5'000U}) {
    const size_t excess = std::min(needed, kKeys) * each;
    MemoryBudget budget(NodeId(1), store.memory_bytes() - excess, WhenFull::kExpireFirst);
    const std::string eviction = budget.next_eviction(store, {.are_in_flight = true});
    value::TransactionReader reader(eviction);
    size_t named = 0;
    for (value::Operation one; reader.next(one);) ASSERT_EQ(one.key, name(named++));
    EXPECT_EQ(named, std::min(needed, kExpiredPerRecordMax));
  }
}

TEST_F(Memory, NothingGoesWhileThereIsRoom) {
  begin(4 * kMiB, WhenFull::kExpireFirst);
  constexpr size_t kFills = 4 * kMiB - (128 << 10);
  for (size_t i = 0; village.core(0).status(village.now()).memory_bytes < kFills; ++i) {
    ASSERT_TRUE(write(0, Transaction().put("k" + std::to_string(i), value)).ok());
  }
  for (size_t at = 0; at < 3; ++at) {
    ASSERT_TRUE(write(at, Transaction().put_for("lock" + std::to_string(at), "", 1'000'000)).ok());
  }
  village.run(1s);
  EXPECT_EQ(village.ending(0), 3u);
}

TEST_F(Memory, ALargeValueHasAllTheRoomThatItNeeds) {
  begin(8 * kMiB, WhenFull::kExpireFirst);
  for (int64_t i = 0; i < 600; ++i) {
    ASSERT_TRUE(
        write(0, Transaction().put_for("k" + std::to_string(i), value, 1'000'000 + 1'000 * i))
            .ok());
  }
  const std::string large(3 * kMiB, 'l');
  EXPECT_TRUE(write(1, Transaction().put("large", large)).ok());
  EXPECT_EQ(village.read(2, "large"), large);
  EXPECT_EQ(village.read(2, "k599"), value);
}

TEST_F(Memory, NothingGoesForWritesThatFailed) {
  begin(8 * kMiB, WhenFull::kExpireFirst);
  for (size_t i = 0; i < 600; ++i) {
    ASSERT_TRUE(write(0, Transaction().put_for("k" + std::to_string(i), value, 1'000'000)).ok());
  }
  village.run(1s);  // for the eviction that follows the last write
  const size_t at = (village.leader() + 1) % 3;
  const size_t ending = village.ending(at);
  village.cut_off(at, true);
  village.run(150ms);  // longer than it trusts a silent leader
  EXPECT_FALSE(write(at, Transaction().put("large", std::string(3 * kMiB, 'l'))).ok());
  village.cut_off(at, false);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  EXPECT_TRUE(write(at, Transaction().erase("none")).ok());
  EXPECT_EQ(village.ending(at), ending);
}

TEST_F(Memory, WhatDoesNotEndIsNeverTakenForRoom) {
  begin(4 * kMiB, WhenFull::kExpireFirst);
  Status refused;
  const size_t there = fill(0, 1'000, refused);
  EXPECT_EQ(refused.code(), Code::kOutOfMemory);
  EXPECT_EQ(village.read(1, "k0"), value);
  EXPECT_EQ(village.read(1, "k" + std::to_string(there - 1)), value);
}

}  // namespace core_memory_test
}  // namespace
}  // namespace ram::node
