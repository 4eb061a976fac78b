// Admission and eviction in a simulated cluster, under deep pipelines at every node.
#include "node/memory/memory_gate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/hex.h"
#include "base/load_table.h"
#include "node/testing/test_village.h"
#include "value/arguments.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/keys/generic.h"
#include "value/strings/bit_operations.h"
#include "value/tables/memory_tables.h"
#include "value/tables/once_table.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {
namespace memory_gate_test {

using value::testing::Transaction;

constexpr size_t kLimit = size_t{1} << 20;
constexpr size_t kValueBytes = 4'000;
constexpr int64_t kHourMs = 3'600'000;

std::string key_of(size_t number) {
  return "k" + std::to_string(number);
}

class LimitedCluster {
 public:
  explicit LimitedCluster(WhenFull when_full) : village(3) {
    for (size_t at = 0; at < 3; ++at) village.kill(at);
    for (size_t at = 0; at < 3; ++at) {
      village.set_memory(at, kLimit, when_full);
      village.start(at);
    }
    EXPECT_TRUE(village.until([&] { return village.all_ok(); }));
  }

  // Submits all at once, spread over the first `nodes` nodes. Returns how many were applied.
  size_t pipeline(size_t count, const std::function<Transaction(size_t)>& write, size_t nodes = 3,
                  bool allow_oom = false) {
    size_t ended = 0;
    size_t applied = 0;
    const auto done = [&](const Status& status, const value::Reply*) {
      ++ended;
      applied += status.ok() ? 1U : 0U;
      if (!status.ok()) refusal = status;
      EXPECT_TRUE(status.ok() || status.code() == Code::kOutOfMemory) << status.message();
      for (size_t at = 0; at < 3; ++at) peak = std::max(peak, village.state_bytes(at));
    };
    for (size_t i = 0; i < count; ++i) {
      village.core(i % nodes).submit(village.now(), write(i).bytes(), kNever, done, allow_oom);
    }
    EXPECT_TRUE(village.until([&] { return ended == count; }));
    village.run(200ms);
    return applied;
  }
  bool write(const Transaction& transaction, bool allow_oom = false) {
    return pipeline(
               1, [&](size_t) { return transaction; }, 1, allow_oom) == 1;
  }
  // Writes twice as much as fits.
  size_t fill(size_t nodes = 3) {
    return pipeline(
        2 * kLimit / kValueBytes,
        [&](size_t i) { return Transaction().put_for(key_of(i), value, kHourMs + int64_t(i)); },
        nodes);
  }
  // As Node::set_memory_limit() does.
  void set_limit(size_t at, size_t bytes) {
    EXPECT_TRUE(write(Transaction()
                          .in(std::string(value::kLimitsTable))
                          .put(hex_of(village.id(at).value), std::to_string(bytes))
                          .put(value::kLimitsChangedKey, "")));
  }
  NodeStatus status(size_t at) { return village.core(at).status(village.now()); }

  const std::string value = std::string(kValueBytes, 'v');
  Village village;
  size_t peak = 0;  // of the data at any node
  Status refusal;   // the last one
};

TEST(MemoryAdmission, ALoadExceedsTheLimitOnlyByItsPosition) {
  LimitedCluster cluster(WhenFull::kRefuse);
  cluster.fill(1);
  std::string batch(40'000, 'v');
  EXPECT_FALSE(cluster.write(Transaction().put("new", batch)));
  const auto load = [&](size_t i) {
    return Transaction()
        .put("new" + key_of(i), batch)
        .in(std::string(kLoadTable))
        .put("place", "1");
  };
  EXPECT_EQ(cluster.pipeline(10, load, 1), 0U);
  batch = cluster.value;
  EXPECT_GT(cluster.pipeline(10, load, 1), 0U);
  // As for any client, the last write can be underestimated.
  EXPECT_LE(cluster.peak, kLimit + (16 << 10) + kValueBytes);
}

TEST(MemoryAdmission, ABootstrapFromADumpHasTheSameMargin) {
  LimitedCluster cluster(WhenFull::kRefuse);
  cluster.fill(1);
  const auto load = [&](size_t i) {
    return Transaction()
        .put("new" + key_of(i), cluster.value)
        .in(std::string(kBootstrapTable))
        .put("position", "1");
  };
  EXPECT_GT(cluster.pipeline(10, load, 1), 0U);
}

TEST(MemoryAdmission, PipelinesAtAllNodesOvershootByASixteenthAtMost) {
  LimitedCluster cluster(WhenFull::kRefuse);
  cluster.fill();
  EXPECT_GT(cluster.village.state_bytes(0), kLimit * 9 / 10);
  EXPECT_LE(cluster.peak, kLimit + kLimit / 16) << "the data exceeds the limit by too much";
}

TEST(MemoryAdmission, ACacheOvershootsByAnEighthAtMostAndThenFits) {
  LimitedCluster cluster(WhenFull::kExpireFirst);
  EXPECT_EQ(cluster.fill(), 2 * kLimit / kValueBytes);
  EXPECT_LE(cluster.peak, kLimit + kLimit / 8);
  EXPECT_LE(cluster.village.state_bytes(0), kLimit);
  EXPECT_GT(cluster.village.state_bytes(0), kLimit - 4 * kValueBytes);
}

TEST(MemoryAdmission, NothingIsEvictedWithoutGrowth) {
  LimitedCluster cluster(WhenFull::kExpireFirst);
  const std::string hot = key_of(cluster.fill(1) - 1);
  const size_t before = cluster.village.ending(0);
  const auto write = [&](size_t i) {
    if (i % 2 == 0) return Transaction().put_for(hot, cluster.value, 2 * kHourMs);
    return Transaction().if_absent(hot).put(hot, cluster.value + cluster.value);
  };
  cluster.pipeline(300, write);
  EXPECT_EQ(cluster.village.ending(0), before) << "keys were evicted";
}

// Keys without a TTL, in the order of their numbers.
size_t write_plain(LimitedCluster& cluster, size_t count, size_t bytes) {
  return cluster.pipeline(
      count, [&](size_t i) { return Transaction().put(key_of(i), std::string(bytes, 'v')); });
}

TEST(EvictOldest, PipelinesAtAllNodesAreAdmittedAndOvershootByAnEighthAtMost) {
  LimitedCluster cluster(WhenFull::kEvictOldest);
  constexpr size_t kCount = 4 * kLimit / kValueBytes;
  EXPECT_EQ(write_plain(cluster, kCount, kValueBytes), kCount);
  EXPECT_LE(cluster.peak, kLimit + kLimit / 8);
  EXPECT_LE(cluster.village.state_bytes(0), kLimit);
  EXPECT_GT(cluster.village.state_bytes(0), kLimit - kLimit / 16);
}

TEST(EvictOldest, NodesThatSeeALowerLimitTogetherDoNotEachEvictTheWholeExcess) {
  LimitedCluster cluster(WhenFull::kEvictOldest);
  write_plain(cluster, 4'000, 200);
  cluster.set_limit(0, kLimit * 7 / 8);
  EXPECT_LE(cluster.village.state_bytes(0), kLimit * 7 / 8);
  EXPECT_GT(cluster.village.state_bytes(0), kLimit * 13 / 16);
}

TEST(EvictOldest, TheErrorSaysWhyNothingWasEvicted) {
  const std::pair<WhenFull, std::string_view> cases[] = {
      {WhenFull::kRefuse, "Eviction is off"},
      {WhenFull::kExpireFirst, "only keys with a TTL"},
      {WhenFull::kEvictOldest, "the write is too large"}};
  for (const auto& [when_full, why] : cases) {
    LimitedCluster cluster(when_full);
    EXPECT_EQ(write_plain(cluster, 1, kLimit + 1), 0U);
    EXPECT_NE(cluster.refusal.message().find(why), std::string::npos) << cluster.refusal.message();
  }
}

TEST(MemoryAdmission, AFullClusterTakesWritesThatDoNotGrowIt) {
  LimitedCluster cluster(WhenFull::kRefuse);
  cluster.fill(1);
  const std::string& value = cluster.value;
  ASSERT_TRUE(cluster.write(Transaction().put("over", value), /*allow_oom=*/true));
  EXPECT_FALSE(cluster.write(Transaction().put("new", "")));
  EXPECT_FALSE(cluster.write(Transaction().append("k0", "more")));
  EXPECT_FALSE(cluster.write(Transaction().erase("absent").put("new", "")));
  EXPECT_FALSE(
      cluster.write(Transaction().erase("k0").erase("k0").put("k1", value + value + value)));
  // The step that would make room fails.
  EXPECT_FALSE(cluster.write(Transaction()
                                 .step()
                                 .with(value::OperationKind::kIfAbsent, "k0")
                                 .put("k0", "")
                                 .step()
                                 .put("new", "")));
  EXPECT_TRUE(cluster.write(Transaction().put("k0", value)));
  EXPECT_TRUE(cluster.write(Transaction().erase("k0").put(std::string(500, 'n'), value)));
  EXPECT_TRUE(cluster.write(Transaction().erase("k1").in("other").put("k1", value)));
  EXPECT_TRUE(cluster.write(Transaction().erase("k2").put("cleaned", "1")));
  EXPECT_TRUE(cluster.write(Transaction().clear_all().put("new", value + value + value)));
}

TEST(MemoryAdmission, AWriteMayUseTheRoomThatADeletionBeforeItMakes) {
  LimitedCluster cluster(WhenFull::kRefuse);
  cluster.fill(1);
  const auto write = [&](size_t i) {
    return i % 2 == 0 ? Transaction().erase(key_of(i)).erase(key_of(i + 1))
                      : Transaction().put("new" + key_of(i), cluster.value);
  };
  EXPECT_EQ(cluster.pipeline(40, write, 1), 40U);
}

Transaction with_element(value::OperationKind kind, std::string_view key,
                         std::string_view element) {
  return Transaction().operation(
      value::ArgumentWriter().add(element).in({.kind = kind, .table = "t", .key = key}));
}

constexpr value::Operation kPopFromA{.kind = value::kListPop, .table = "t", .key = "a", .delta = 1};

TEST(MemoryAdmission, RemovedElementsMakeRoom) {
  LimitedCluster cluster(WhenFull::kRefuse);
  const std::string element(3 * kValueBytes, 'e');
  for (int i = 0; i < 9; ++i)
    ASSERT_TRUE(cluster.write(with_element(value::kListPush, "a", element)));
  cluster.fill(1);
  const auto pop_and_put = [](size_t bytes) {
    return [bytes](size_t i) {
      return Transaction().operation(kPopFromA).put("new" + key_of(i), std::string(bytes, 'v'));
    };
  };
  EXPECT_EQ(cluster.pipeline(3, pop_and_put(2 * element.size()), 1), 0U);
  EXPECT_EQ(cluster.pipeline(3, pop_and_put(element.size() - 200), 1), 3U);
  // The step that would make room fails.
  EXPECT_FALSE(cluster.write(Transaction().step().operation(kPopFromA).add("a", 1).step().put(
      "more", element.substr(200))));
  const auto pop_or_put = [&](size_t i) {
    return i == 0 ? Transaction().operation(kPopFromA)
                  : Transaction().put("more", element.substr(200));
  };
  EXPECT_EQ(cluster.pipeline(2, pop_or_put, 1), 2U);
}

TEST(MemoryAdmission, MovedElementsMakeNoRoom) {
  LimitedCluster cluster(WhenFull::kRefuse);
  const std::string element(10 * kValueBytes, 'e');
  const std::string half(element.size() / 2, 'v');
  ASSERT_TRUE(cluster.write(with_element(value::kListPush, "a", element)));
  ASSERT_TRUE(cluster.write(with_element(value::kSetAdd, "s", element)));
  cluster.fill(1);
  Transaction list_move;
  list_move.with(value::kListPeek, "a").with(value::kListPushHand, "b").operation(kPopFromA);
  Transaction set_move =
      with_element(value::kSetMoveOut, "s", element).with(value::kSetMoveIn, "u");
  EXPECT_FALSE(cluster.write(list_move.put("a", half)));
  EXPECT_FALSE(cluster.write(set_move.put("s", half)));
  EXPECT_TRUE(cluster.write(list_move.erase("b")));
  EXPECT_TRUE(cluster.write(set_move.erase("u")));
}

TEST(MemoryAdmission, RefusalsDoNotWaitForTheIncrementsBetweenThem) {
  LimitedCluster cluster(WhenFull::kRefuse);
  ASSERT_TRUE(cluster.write(Transaction().put("n", "0").put("spare", std::string(1'000, 's'))));
  cluster.fill(1);
  ASSERT_TRUE(cluster.write(Transaction().erase("spare")));  // room for an increment's upper bound
  const auto write = [&](size_t i) {
    return i % 2 == 0 ? Transaction().add("n", 1)
                      : Transaction().put("new", cluster.value + cluster.value);
  };
  const uint64_t entries_before = cluster.status(0).applied;
  EXPECT_EQ(cluster.pipeline(400, write, 1), 200U);
  EXPECT_LT(cluster.status(0).applied - entries_before, 20U);
}

TEST(MemoryAdmission, WritesThatCountOnDeletingTheSameKeyDoNotAddUp) {
  LimitedCluster cluster(WhenFull::kRefuse);
  cluster.fill(1);
  for (size_t round = 0; round < 20; ++round) {
    const auto write = [&](size_t i) {
      return Transaction().erase(key_of(round)).put(key_of(round) + key_of(i), cluster.value);
    };
    cluster.pipeline(10, write, 1);
  }
  EXPECT_LE(cluster.peak, kLimit + kLimit / 8);
}

TEST(MemoryAdmission, KeptRepliesHaveABudgetOfTheirOwn) {
  LimitedCluster cluster(WhenFull::kExpireFirst);
  cluster.fill();
  const size_t keys = cluster.village.ending(0);
  const size_t kept = cluster.pipeline(300, [&](size_t i) {
    return Transaction()
        .in(std::string(value::kOnceTable))
        .put_for(key_of(i), cluster.value, kHourMs);
  });
  EXPECT_GT(cluster.village.ending(0) - kept, keys * 2 / 3);
  EXPECT_GT(cluster.status(1).once_bytes, kLimit / 5);
  EXPECT_LE(cluster.status(1).once_bytes, cluster.status(1).once_bytes_max + kLimit / 16);
  EXPECT_NE(cluster.refusal.message().find("RAM.ONCE"), std::string::npos);
  EXPECT_EQ(cluster.refusal.message().find("delete"), std::string::npos);
  EXPECT_TRUE(cluster.write(Transaction().put("plain", cluster.value)));
}

TEST(MemoryAdmission, ALimitSetAtRunTimeReachesAllNodesAndEndsWithItsNode) {
  LimitedCluster cluster(WhenFull::kExpireFirst);
  for (size_t at = 0; at < 3; ++at) cluster.set_limit(at, at == 1 ? 2 * kLimit : SIZE_MAX);
  cluster.fill();
  EXPECT_GT(cluster.village.state_bytes(0), kLimit * 3 / 2);
  EXPECT_EQ(cluster.status(0).memory_limited_by, "n1");
  cluster.set_limit(2, kLimit);
  EXPECT_LE(cluster.village.state_bytes(0), kLimit);  // without any further write
  cluster.set_limit(2, 3 * kLimit);
  cluster.village.kill(1);
  cluster.village.set_memory(1, 4 * kLimit);
  cluster.village.start(1);
  ASSERT_TRUE(cluster.village.until([&] { return cluster.village.all_ok(); }));
  EXPECT_EQ(cluster.status(1).memory_bytes_max, 3 * kLimit);
  EXPECT_EQ(cluster.status(1).memory_limited_by, "n2");
}

TEST(MemoryGate, ARenameThatFailsFreesNothing) {
  LimitedCluster cluster(WhenFull::kRefuse);
  const std::string large(kLimit / 8, 'v');
  ASSERT_TRUE(cluster.write(Transaction().put("large", large).put("small", "v")));
  cluster.fill();
  Transaction onto_taken;
  onto_taken.step().with(value::kLift, "large").with(value::OperationKind::kIfAbsent, "small");
  onto_taken.with(value::kPlace, "small").step().put("new", large.substr(1'000));
  EXPECT_FALSE(cluster.write(onto_taken));
  Transaction replacing;
  replacing.step().with(value::kLift, "small").with(value::kPlace, "large");
  EXPECT_TRUE(cluster.write(replacing.step().put("new", large.substr(1'000))));
}

TEST(MemoryGate, CountsBitsThatTheLogDoesNotCarry) {
  constexpr size_t kBytes = kLimit / 16;
  LimitedCluster cluster(WhenFull::kRefuse);
  ASSERT_TRUE(cluster.write(Transaction().put("bits", std::string(kBytes, 'v'))));
  const auto copy = [](size_t i) {
    return Transaction()
        .with(value::kCombineBits, "bits")
        .operation({.kind = value::kStoreBits, .table = "t", .key = key_of(i), .delta = kBytes});
  };
  EXPECT_GT(cluster.pipeline(40, copy, 1), 8U);
  EXPECT_LE(cluster.peak, kLimit + kLimit / 16);
  EXPECT_TRUE(cluster.write(copy(0)));
}

}  // namespace memory_gate_test
}  // namespace
}  // namespace ram::node
