// Large values on slow links: a message that is still in transit is not sent again.
#include "node/testing/test_village.h"

#include "base/limits.h"
#include "consensus/entry_log.h"

namespace ram::node {
namespace {

constexpr size_t kMiB = size_t{1} << 20;

class LongValues : public ::testing::Test {
 protected:
  // A node's total bandwidth to all peers is slightly above the minimum that a link must have.
  void begin(Village& village) {
    ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
    village.limit_logs(kLinkBytesPerSecondMin * 5 / 4);
  }
  // Writes 1 MiB at node `at`. The result becomes true when the write is done.
  std::shared_ptr<bool> write(Village& village, size_t at) {
    auto done = std::make_shared<bool>(false);
    village.core(at).submit(village.now(), put("k", std::string(kMiB, 'v')), kNever,
                            [done](const Status& status, const value::Reply*) {
                              EXPECT_TRUE(status.ok()) << status.message();
                              *done = true;
                            });
    return done;
  }
  bool is_logged(Village& village, size_t at) {
    return village.core(at).replica()->log().bytes() >= kMiB;
  }
};

TEST_F(LongValues, GoToTheLeaderOnceAndFromItOnceToEachOther) {
  Village village(3);
  begin(village);
  const auto done = write(village, (village.leader() + 1) % 3);
  ASSERT_TRUE(village.until([&] { return *done; }));
  village.run(5s);
  EXPECT_LT(village.log_bytes(), 7 * kMiB / 2);
}

TEST_F(LongValues, ThatComeAgainAreNotSentOnAgain) {
  Village village(3);
  begin(village);
  const size_t leader = village.leader(), at = (leader + 1) % 3;
  const auto done = write(village, at);
  ASSERT_TRUE(village.until([&] { return is_logged(village, leader); }));
  village.core(at).link_up(village.now(), "n" + std::to_string(leader) + ":1");
  ASSERT_TRUE(village.until([&] { return *done; }));
  village.run(5s);
  EXPECT_LT(village.log_bytes(), 9 * kMiB / 2);
}

TEST_F(LongValues, ANewLeaderGoesOnWithWhatItsLogHas) {
  Village village(5);
  begin(village);
  const size_t old = village.leader(), next = old == 0 ? 1 : 0;  // the leader sends to it first
  const auto done = write(village, next);
  ASSERT_TRUE(village.until([&] { return is_logged(village, next); }));
  ASSERT_FALSE(*done);
  village.kill(old);
  for (size_t a = 0; a < 5; ++a) {  // nobody else can be elected
    for (size_t b = 0; b < a; ++b) {
      if (a != next && b != next) village.cut(a, b);
    }
  }
  const size_t sent = village.log_bytes();
  ASSERT_TRUE(village.until([&] { return *done; }));
  EXPECT_EQ(village.leader(), next);
  EXPECT_LT(village.log_bytes() - sent, 5 * kMiB);
}

TEST_F(LongValues, AnEntryThatTakesThreeElectionTimeoutsToApplyFailsNothing) {
  for (size_t origin = 0; origin < 3; ++origin) {
    Village village(3);
    ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
    const size_t leader = village.leader();
    const consensus::Replica& replica = *village.core(leader).replica();
    const Term term = replica.term();
    const auto done = write(village, origin);
    ASSERT_TRUE(village.until([&] { return is_logged(village, leader); }));
    village.slow_down(replica.last(), 300ms);
    ASSERT_TRUE(village.until([&] { return *done; }));
    for (size_t at = 0; at < 3; ++at) EXPECT_TRUE(village.write_and_wait(at, "other", "v"));
    village.run(1s);
    EXPECT_EQ(replica.term(), term);
    EXPECT_EQ(village.leader(), leader);
  }
}

}  // namespace
}  // namespace ram::node
