// Watches at any node get each change once, in the same order, and after it is visible. A watch can
// resume from its position at another node.
#include "node/testing/test_village.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

using value::testing::Transaction;

class WatchersOfACore : public NodeCoreMembers {
 protected:
  // Records the changes received at node `at`, and whether they are visible.
  Watch watch(size_t at, const std::optional<Place>& after = {}) {
    const auto listener = [this, at](const Result<Change>& change) {
      if (!change.ok()) {
        heard[at] += "(" + change.status().message() + ")";
        return;
      }
      heard[at] += std::string(change->key) + "=" + std::string(change->value.value_or("")) + " ";
      last[at] = change->place;
      if (!change->value) return;
      EXPECT_NE(village.in_memory(at, change->key), "(absent)");
    };
    Result<Watch> made = village.watches(at).watch({}, after, listener);
    EXPECT_TRUE(made.ok()) << made.status().message();
    return *std::move(made);
  }
  void write(size_t at, const std::string& transaction) {
    const auto ended = village.write(at, transaction);
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    ASSERT_TRUE((*ended)->ok()) << (*ended)->message();
  }
  void tell() {
    village.run(100ms);
    for (size_t at = 0; at < 3; ++at) {
      while (village.lives(at) && village.watches(at).tell()) {
      }
    }
  }

  std::string heard[3];
  Place last[3];
};

TEST_F(WatchersOfACore, HearTheSameAtEveryNode) {
  const Watch all[] = {watch(0), watch(1), watch(2)};
  for (int i = 0; i < 30; ++i) {
    const std::string number = std::to_string(100 + i);
    (void)village.write(
        static_cast<size_t>(i) % 3,
        Transaction().put("last", number).put("k" + number, "1").add("sum", 1).bytes());
  }
  tell();
  EXPECT_EQ(heard[0].size(), 30U * 9 + 30U * 7 + 9U * 6 + 21U * 7);
  EXPECT_EQ(heard[0], heard[1]);
  EXPECT_EQ(heard[0], heard[2]);
  EXPECT_EQ(last[0], last[1]);
}

TEST_F(WatchersOfACore, GoOnElsewhereWhenTheirNodeDies) {
  const size_t first = follower();
  const size_t second = 3 - first - village.leader();
  const Watch one = watch(first);
  write(first, Transaction().put("a", "1").bytes());
  tell();
  EXPECT_EQ(heard[first], "a=1 ");
  village.kill(first);
  write(second, Transaction().put("b", "2").put("c", "3").bytes());
  write(second, Transaction().erase("a").bytes());
  const Watch next = watch(second, last[first]);
  tell();
  EXPECT_EQ(heard[second], "b=2 c=3 a= ");

  // A node that returns has a new history, which begins at the snapshot that it received.
  village.start(first);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  EXPECT_EQ(village.watches(first).watch({}, last[first], {}).status().code(), Code::kInvalid);
  heard[first].clear();
  const Watch back = watch(first, last[second]);
  write(second, Transaction().put("d", "4").bytes());
  tell();
  EXPECT_EQ(heard[first], "d=4 ");
}

TEST(WatchersOfAShortLog, AWholeStateEndsThem) {
  CoreLimits limits;
  limits.log_entries = limits.transfer_log_entries = 20;
  Village village(3, limits);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  const size_t lost = (village.leader() + 1) % 3;
  std::string heard;
  const auto listener = [&heard](const Result<Change>& change) {
    heard += change.ok() ? std::string(change->key) : change.status().message();
  };
  const Watch one = *village.watches(lost).watch({}, {}, listener);
  village.cut_off(lost, true);
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(village.write_and_wait(village.leader(), "k", "v"));
  village.cut_off(lost, false);
  ASSERT_TRUE(village.until([&] {
    (void)village.watches(lost).tell();
    return !heard.empty();
  }));
  EXPECT_EQ(heard, "this node fell behind and installed a snapshot; changes were missed");
  EXPECT_TRUE(village.watches(lost).watch({}, {}, listener).ok());
}

}  // namespace
}  // namespace ram::node
