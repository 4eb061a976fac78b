// Keys with a TTL expire on every node: never early, and soon after their deadline.
#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

using value::testing::Transaction;

class Endings : public NodeCoreMembers {
 protected:
  void write(size_t at, const Transaction& transaction) {
    const auto ended = village.write(at, transaction.bytes());
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    ASSERT_TRUE((*ended)->ok()) << (*ended)->message();
  }
  size_t ending(size_t at) { return village.ending(at); }
  bool all_gone() { return ending(0) + ending(1) + ending(2) == 0; }
  // Returns as soon as another node leads.
  void hand_over() {
    const size_t next = follower();
    const Ended ended = transfer(next, "n" + std::to_string(next));
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    ASSERT_EQ(village.leader(), next);
  }
};

TEST_F(Endings, AKeyLastsForItsTtlAndNotMuchLonger) {
  const Instant begun = village.now();
  write(follower(), Transaction().put_for("k", "v", 700));
  ASSERT_TRUE(village.until([&] { return all_gone(); }));
  EXPECT_GE(village.now() - begun, 700ms);
  EXPECT_LE(village.now() - begun, 750ms);
  EXPECT_EQ(village.read(follower(), "k"), "(absent)");
}

TEST_F(Endings, OneThatIsRenewedStays) {
  write(0, Transaction().put_for("k", "v", 300));
  for (int i = 0; i < 5; ++i) {
    village.run(200ms);
    write(1, Transaction().end_in("k", 300));
  }
  EXPECT_EQ(village.read(2, "k"), "v");
  village.run(400ms);
  EXPECT_EQ(village.read(2, "k"), "(absent)");
}

TEST_F(Endings, ANewLeaderResumesFromTheOldOne) {
  const Instant begun = village.now();
  write(0, Transaction().put_for("k", "v", 2'000));
  village.run(1'500ms);
  const size_t dead = village.leader();
  village.kill(dead);
  ASSERT_TRUE(village.until([&] { return village.leader() < 3; }));
  const size_t one = (dead + 1) % 3;
  ASSERT_TRUE(village.until([&] { return ending(one) == 0; }));
  EXPECT_GE(village.now() - begun, 2'000ms);
  EXPECT_LE(village.now() - begun, 2'050ms);
}

TEST_F(Endings, LeadersThatFollowEachOtherAtOnceLoseNoTime) {
  const Instant begun = village.now();
  write(0, Transaction().put_for("k", "v", 1'900));
  village.run(1s);
  // At each point between two heartbeats.
  for (int i = 0; i < 10; ++i) {
    village.run(i * 1ms);
    hand_over();
    hand_over();
  }
  ASSERT_TRUE(village.until([&] { return all_gone(); }));
  EXPECT_GE(village.now() - begun, 1'900ms);
  EXPECT_LE(village.now() - begun, 2'200ms);
}

TEST_F(Endings, TheLogHasTheTimeWhileKeysHaveEndsAndNobodyWrites) {
  const size_t leader = village.leader();
  const auto entries_in = [&](Duration time) {
    const LogIndex before = village.visible(leader);
    village.run(time);
    return village.visible(leader) - before;
  };
  EXPECT_EQ(entries_in(5s), 0U);
  write(leader, Transaction().put_for("k", "v", 60'000));
  const uint64_t writes = status(leader).writes;
  EXPECT_EQ(entries_in(7s), 3U);
  EXPECT_EQ(status(leader).writes, writes);
  for (int i = 0; i < 5; ++i) {
    write(leader, Transaction().put("other", "v"));
    EXPECT_EQ(entries_in(1s), 0U);
  }
}

TEST_F(Endings, RemovalsKeepUpWithWrites) {
  constexpr size_t kEachMs = kExpiredPerRecordMax;
  const size_t leader = village.leader();
  size_t most = 0;
  for (size_t i = 0; i < 80 * kEachMs;) {
    Transaction transaction;
    for (const size_t end = i + kEachMs; i < end; ++i) {
      transaction.put_for("k" + std::to_string(i), "v", 5);
    }
    village.write(i / kEachMs % 3, transaction.bytes());
    village.run(1ms);
    most = std::max(most, ending(leader));
  }
  EXPECT_LE(most, 20 * kEachMs);
  EXPECT_TRUE(village.until([&] { return all_gone(); }));
}

// The loop thread may stall after its reply, for longer than the TTL.
TEST_F(Endings, ReadersCheckATtlOnceItsWriteIsAcknowledged) {
  const size_t at = follower();
  std::optional<bool> is_checked;
  village.core(at).submit(
      village.now(), Transaction().put_for("k", "v", 5).bytes(), village.now() + 2s,
      [&](const Status&, const value::Reply*) { is_checked = village.slot(at).is_expiry_near(); });
  ASSERT_TRUE(village.until([&] { return is_checked.has_value(); }));
  EXPECT_TRUE(*is_checked);
}

TEST(EndingsOfANewCluster, ReadersCountATtlFromItsFirstMillisecond) {
  Village village(1);
  NodeCore& core = village.core(0);
  for (int i = 0; i < 100 && village.leader() != 0; ++i) core.turn(village.now());
  const auto ended = village.write(0, Transaction().put_for("k", "v", 5).bytes());
  for (int i = 0; i < 100 && !ended->has_value(); ++i) core.turn(village.now());
  ASSERT_TRUE(ended->has_value() && (*ended)->ok());
  const store::StoreSlot& slot = village.slot(0);
  const ElapsedMs deadline = slot.current().next_deadline();
  village.slow_down(village.visible(0), 1s);
  village.run(6ms);
  EXPECT_GT(slot.time_now(), deadline);
}

TEST(EndingsInAQueue, ARemovalGoesBeforeTheWritesThatWait) {
  Village village(3, {.transactions_in_flight = 1});
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  const size_t leader = village.leader();
  village.write(leader, Transaction().put_for("k", "v", 20).bytes());
  for (int i = 0; i < 200; ++i) village.write(leader, put("other", "v"));
  ASSERT_TRUE(village.until([&] { return village.ending(leader) == 1; }));
  village.run(50ms);
  EXPECT_EQ(village.ending(leader), 0U);
}

TEST_F(Endings, ManyThatEndAtOnceGoSomeAtATime) {
  constexpr size_t kKeys = 4 * kExpiredPerRecordMax;
  for (size_t i = 0; i < kKeys;) {
    Transaction transaction;
    for (size_t end = i + 500; i < end; ++i) {
      transaction.put_for("k" + std::to_string(i), "v", 3'000);
    }
    write(0, transaction);
  }
  ASSERT_EQ(ending(1), kKeys);
  size_t before = kKeys, most = 0;
  while (before > 0) {
    village.run(1ms);
    most = std::max(most, before - ending(1));
    before = ending(1);
  }
  EXPECT_LE(most, kExpiredPerRecordMax);
  EXPECT_TRUE(village.until([&] { return all_gone(); }));
}

// Writes that meet a key which is overdue behind a long backlog.
TEST(OverdueKeysOfWrites, AreRemovedAheadOfTheBacklog) {
  Village village(3, {.expired_per_round = 1});
  EXPECT_TRUE(village.until([&] { return village.all_ok(); }));
  const size_t at = (village.leader() + 1) % 3;
  Transaction keys;
  for (int i = 0; i < 200; ++i) keys.put_for(std::to_string(i), "", 100);
  village.write(at, keys.put_for("lock", "first", 110).bytes());
  const auto insert = [&] {
    const auto ended =
        village.write(at, Transaction().if_absent("lock").put("lock", "second").bytes());
    EXPECT_TRUE(village.until([&] { return ended->has_value(); }));
    return village.in_memory(at, "lock");
  };
  village.run(105ms);
  EXPECT_EQ(insert(), "first") << "not before its deadline";
  village.run(15ms);
  EXPECT_EQ(insert(), "second");
  EXPECT_GT(village.ending(at), 100u);
}

}  // namespace
}  // namespace ram::node
