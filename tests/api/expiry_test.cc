// Key expiry, through every call that sets or reads a TTL.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {
namespace ends_test {

using namespace std::chrono_literals;
using namespace ram::testing;
using std::chrono::nanoseconds;
using std::chrono::steady_clock;
using std::chrono::system_clock;
using ::testing::AllOf;
using ::testing::Gt;
using ::testing::HasSubstr;
using ::testing::Le;
using ::testing::Lt;
using ::testing::Optional;

template <class T>
T expect_ok(Result<T> result) {
  EXPECT_TRUE(result.ok()) << result.status().message();
  return result.ok() ? std::move(*result) : T();
}

template <class T, class Start>
T wait_for(Start start) {
  std::promise<T> promise;
  start([&promise](T value) { promise.set_value(std::move(value)); });
  return promise.get_future().get();
}

void expect_invalid(const Status& status, const std::string& why) {
  EXPECT_EQ(status.code(), Code::kInvalid);
  EXPECT_THAT(status.message(), HasSubstr(why));
}

std::string same(std::string_view value) {
  return std::string(value);
}

constexpr WriteOptions kAnHour{.time_to_live = 1h};

class EndsTest : public ::testing::Test {
 protected:
  // Expects a remaining TTL between 50 minutes and an hour.
  void expect_ends(std::string_view key) {
    EXPECT_THAT(expect_ok(table_.time_to_live(key)), Optional(AllOf(Gt(50min), Le(1h)))) << key;
  }
  void expect_stays(std::string_view key) {
    EXPECT_EQ(expect_ok(table_.time_to_live(key)), kForever) << key;
  }
  // Returns when `keys` are past their deadline. The leader has many others to remove first.
  void expire_behind_backlog(const std::vector<std::string_view>& keys) {
    constexpr int kBacklog = 40'000;
    Batch batch;
    for (int i = 0; i < kBacklog; ++i) batch.put("backlog", std::to_string(i), "", 1ms);
    for (const std::string_view key : keys) batch.put("locks", key, "7", 2ms);
    expect_ok(node_.commit(std::move(batch)));
    // The estimate of the time has passed their deadline when a reference key has lost 3 ms.
    expect_ok(table_.put("reference", "", kAnHour));
    while (node_.moment().ending("locks", "reference").value().left > 1h - 3ms) {
    }
  }

  TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = node_.table("locks");
};

TEST(Ends, AKeyIsGoneOnAllNodesAndNotEarly) {
  TestCluster cluster(3);
  const auto begun = steady_clock::now();
  expect_ok(cluster[0].table("t").put("k", "v", {.time_to_live = 200ms}));
  Table there = cluster[1].table("t");
  EXPECT_TRUE(expect_ok(there.contains("k")));
  EXPECT_TRUE(eventually([&] { return !expect_ok(there.contains("k")); }));
  EXPECT_GE(steady_clock::now() - begun, 200ms);
  for (size_t i = 0; i < cluster.size(); ++i) {
    EXPECT_EQ(expect_ok(cluster[i].table("t").size()), 0U);
  }
  cluster.expect_equal_digests();
}

TEST_F(EndsTest, WhatIsAndWhatStaysAreToldApart) {
  expect_ok(table_.put("stays", "v"));
  expect_ok(table_.put("ends", "v", kAnHour));
  EXPECT_EQ(expect_ok(table_.time_to_live("nothing")), std::nullopt);
  expect_stays("stays");
  expect_ends("ends");
}

TEST_F(EndsTest, WritesThatTakeATimeToLive) {
  expect_ok(table_.put("put", "v", kAnHour));
  EXPECT_TRUE(expect_ok(table_.insert("insert", "v", kAnHour)));
  const std::optional<uint64_t> revision =
      expect_ok(table_.compare_and_set("set", 0, "v", kAnHour));
  ASSERT_TRUE(revision);
  expect_ok(table_.update("update", "v", same, kAnHour));
  for (const char* key : {"put", "insert", "set", "update"}) expect_ends(key);
  EXPECT_TRUE(expect_ok(table_.compare_and_set("set", *revision, "w")));
  expect_stays("set");
}

TEST_F(EndsTest, APutClearsTheTtlAndAnUpdateKeepsIt) {
  expect_ok(table_.put("k", "1", kAnHour));
  EXPECT_EQ(expect_ok(table_.update("k", "", [](std::string_view) { return "2"; })), "2");
  expect_ends("k");
  EXPECT_EQ(expect_ok(table_.update("k", "", same, {.time_to_live = kForever})), "2");
  expect_stays("k");
  expect_ok(table_.put("k", "3", kAnHour));
  expect_ok(table_.put("k", "4"));
  expect_stays("k");
}

TEST_F(EndsTest, ExpireAndPersistSayWhetherThereIsSuchAKey) {
  EXPECT_FALSE(expect_ok(table_.expire("k", 1h)));
  EXPECT_FALSE(expect_ok(table_.persist("k")));
  expect_ok(table_.put("k", "v"));
  EXPECT_TRUE(expect_ok(table_.persist("k")));
  EXPECT_TRUE(expect_ok(table_.expire("k", 1h)));
  expect_ends("k");
  EXPECT_TRUE(expect_ok(table_.expire("k", kForever)));
  expect_stays("k");
  EXPECT_TRUE(expect_ok(table_.expire("k", system_clock::now() + 59min)));
  expect_ends("k");
  // This is beyond the range of a count of nanoseconds.
  using std::chrono::December;
  EXPECT_TRUE(expect_ok(table_.expire("k", std::chrono::sys_days(9999y / December / 31))));
  EXPECT_THAT(expect_ok(table_.time_to_live("k")), Optional(AllOf(Gt(1h), Lt(kForever))));
  EXPECT_TRUE(expect_ok(table_.persist("k")));
  expect_stays("k");
  expect_ok(node_.commit(Batch().put("locks", "k", "v", kForever)));
  expect_stays("k");
  EXPECT_TRUE(expect_ok(table_.expire("k", system_clock::now() - 1s)));
  EXPECT_FALSE(expect_ok(table_.contains("k")));
}

TEST_F(EndsTest, TheCallbackFormsDoTheSame) {
  const WriteOptions write;
  expect_ok(wait_for<Result<uint64_t>>([&](auto done) { table_.put("k", "v", kAnHour, done); }));
  expect_ok(
      wait_for<Result<std::string>>([&](auto done) { table_.update("k", "", same, write, done); }));
  expect_ends("k");
  EXPECT_TRUE(
      expect_ok(wait_for<Result<bool>>([&](auto done) { table_.persist("k", write, done); })));
  EXPECT_EQ(expect_ok(wait_for<Result<std::optional<nanoseconds>>>(
                [&](auto done) { table_.time_to_live("k", {}, done); })),
            kForever);
  EXPECT_TRUE(
      expect_ok(wait_for<Result<bool>>([&](auto done) { table_.expire("k", 1h, write, done); })));
  expect_ends("k");
}

TEST_F(EndsTest, ATimeToLiveWhereItMeansNothingIsRefused) {
  expect_invalid(table_.put("k", "v", {.time_to_live = 0ns}).status(), "more than 0");
  expect_invalid(table_.insert("k", "v", {.time_to_live = -1ms}).status(), "more than 0");
  expect_invalid(table_.update("k", "v", same, {.time_to_live = 0ns}).status(), "more than 0");
  const std::string nowhere = "takes no time to live";
  expect_invalid(table_.erase("k", kAnHour).status(), nowhere);
  expect_invalid(table_.take("k", kAnHour).status(), nowhere);
  expect_invalid(table_.clear(kAnHour), nowhere);
  expect_invalid(table_.expire("k", 1h, kAnHour).status(), nowhere);
  expect_invalid(node_.commit(Batch().put("t", "k", "v"), kAnHour).status(), nowhere);
  expect_invalid(node_.evict("n2", kAnHour), nowhere);
  expect_invalid(node_.raise(kAnHour), nowhere);
  expect_invalid(wait_for<Result<BatchResult>>([&](auto done) {
                   std::vector<Node::Call> calls;
                   calls.push_back({Batch().put("t", "k", "v"), done});
                   node_.commit(std::move(calls), kAnHour);
                 }).status(),
                 nowhere);
  EXPECT_EQ(expect_ok(table_.size()), 0U);
}

TEST_F(EndsTest, BatchesFollowTheirRules) {
  const auto answer = [&](const char* key, Until end, EndRule rule) {
    const BatchResult done = expect_ok(node_.commit(Batch().expire("locks", key, end, rule)));
    return done.answers.empty() ? -1 : done.answers[0].number;
  };
  expect_ok(table_.put("stays", "v"));
  expect_ok(table_.put("ends", "v", kAnHour));
  EXPECT_EQ(answer("nothing", 1h, EndRule::kAlways), 0);
  EXPECT_EQ(answer("ends", 1h, EndRule::kIfNone), 0);
  EXPECT_EQ(answer("stays", 2h, EndRule::kIfSome), 0);
  EXPECT_EQ(answer("stays", 2h, EndRule::kIfLater), 0);
  EXPECT_EQ(answer("stays", 2h, EndRule::kIfSomeEarlier), 0);
  EXPECT_EQ(answer("ends", 2h, EndRule::kIfEarlier), 0);
  EXPECT_EQ(answer("stays", 2h, EndRule::kIfEarlier), 1);
  EXPECT_EQ(answer("ends", 3h, EndRule::kIfLater), 1);
  EXPECT_EQ(answer("ends", 1h, EndRule::kIfSomeEarlier), 1);
  expect_ends("ends");

  const BatchResult kept =
      expect_ok(node_.commit(Batch().put_keeping_end("locks", "ends", "w").get("locks", "ends")));
  EXPECT_THAT(kept.answers.at(1).value, Optional(std::string("w")));
  expect_ends("ends");
  const Batch persist = Batch().persist("locks", "ends");
  EXPECT_EQ(expect_ok(node_.commit(persist)).answers.at(0).number, 1);
  EXPECT_EQ(expect_ok(node_.commit(persist)).answers.at(0).number, 0);

  expect_ok(node_.commit(Batch().put("locks", "new", "v", std::chrono::hours::max())));
  expect_stays("new");
}

TEST_F(EndsTest, ForEverIsNoEndAndLaterThanAny) {
  expect_ok(table_.put("stays", "v"));
  const auto answer = [&](const char* key, Until end, EndRule rule) {
    const BatchResult done = expect_ok(node_.commit(Batch().expire("locks", key, end, rule)));
    return done.answers.empty() ? -1 : done.answers[0].number;
  };
  for (const Until end : {Until(kForever), Until(std::chrono::hours::max())}) {
    for (const EndRule rule : {EndRule::kAlways, EndRule::kIfSome, EndRule::kIfLater}) {
      expect_ok(table_.put("k", "v", kAnHour));
      EXPECT_EQ(answer("k", end, rule), 1);
      expect_stays("k");
    }
    expect_ok(table_.put("k", "v", kAnHour));
    for (const EndRule rule : {EndRule::kIfNone, EndRule::kIfEarlier, EndRule::kIfSomeEarlier}) {
      EXPECT_EQ(answer("k", end, rule), 0);
      expect_ends("k");
      EXPECT_EQ(answer("stays", end, rule), 0);
      expect_stays("stays");
    }
  }
  // A TTL of centuries is valid.
  expect_ok(node_.commit(Batch().put("locks", "k", "v", 9'999'999'999s)));
  EXPECT_GT(node_.moment().ending("locks", "k")->left, 9'999'999'000s);
  EXPECT_EQ(answer("stays", 9'999'999'999s, EndRule::kAlways), 1);
}

TEST_F(EndsTest, AMomentKnowsWhenAKeyEnds) {
  using Ms = std::chrono::milliseconds;
  const auto at = std::chrono::ceil<Ms>(system_clock::now() + 1h);
  expect_ok(node_.commit(Batch().put("locks", "ends", "v", at).put("locks", "stays", "v")));
  const Moment moment = node_.moment();
  EXPECT_FALSE(moment.ending("locks", "stays"));
  EXPECT_FALSE(moment.ending("locks", "nothing"));
  EXPECT_FALSE(moment.ending("nothing", "ends"));
  const std::optional<Ending> ending = moment.ending("locks", "ends");
  ASSERT_TRUE(ending);
  EXPECT_EQ(ending->at, at);
  EXPECT_GT(ending->left, 50min);
}

TEST(Deadlines, ATtlThatIsWrittenBackChangesNothing) {
  TestCluster cluster(3);
  for (size_t at = 0; at < cluster.size(); ++at) {
    Node& node = cluster[at];
    expect_ok(node.table("t").put("k", "v", kAnHour));
    const Ending before = node.moment().ending("t", "k").value();
    for (int i = 0; i < 30; ++i) {
      expect_ok(node.transact([i](Attempt& attempt) {
        const std::chrono::milliseconds left = attempt.ending("t", "k").value().left;
        if (i % 3 == 0) attempt.erase("t", "k");
        if (i % 3 == 1) expect_ok(attempt.apply(Batch().expire("t", "k", left)));
        if (i % 3 != 1) attempt.put("t", "k", "w", left);
        attempt.begin_portion();
        attempt.put("t", "copy", "w", attempt.ending("t", "k").value().left);
        attempt.put("t", "shorter", "w", left - 1s);
      }));
    }
    for (const char* key : {"k", "copy"}) {
      const Ending after = node.moment().ending("t", key).value();
      EXPECT_EQ(after.cluster_time, before.cluster_time) << key;
      EXPECT_EQ(after.at, before.at) << key;
    }
    EXPECT_EQ(node.moment().ending("t", "shorter").value().cluster_time, before.cluster_time - 1s);
  }
}

TEST_F(EndsTest, ATtlAfterAReadNeedsATimeFromAfterTheCallBegan) {
  expect_ok(table_.put("k", "v", kAnHour));
  const auto needs_commit = [this](bool reads, CallTime time) {
    Attempt attempt = node_.attempt();
    if (reads) (void)attempt.ending("locks", "k");
    attempt.put("locks", "k", "w", 1h);
    return attempt.prepare(time).has_value();
  };
  EXPECT_TRUE(needs_commit(/*reads=*/true, {}));
  EXPECT_FALSE(needs_commit(/*reads=*/true, {.is_current = true, .began = std::nullopt}));
  EXPECT_FALSE(needs_commit(/*reads=*/false, {}));
}

TEST_F(EndsTest, CallsDoNotSeeAKeyThatWaitsBehindABacklog) {
  expire_behind_backlog({"get", "many", "fence", "insert", "add", "transact"});
  EXPECT_EQ(expect_ok(table_.get("get")), std::nullopt);
  const std::vector<std::string_view> keys{"reference", "many"};
  EXPECT_EQ(expect_ok(table_.get(keys)).at(1), std::nullopt);
  if (!node_.may_read("locks", "fence")) {
    ASSERT_TRUE(node_.fence().ok());
  }
  EXPECT_FALSE(node_.moment().get("locks", "fence"));
  EXPECT_TRUE(expect_ok(table_.insert("insert", "mine")));
  EXPECT_EQ(expect_ok(node_.commit(Batch().add("locks", "add", 1))).answers.at(0).number, 1);
  bool found = true;
  expect_ok(node_.transact(
      [&](Attempt& attempt) { found = attempt.get("locks", "transact").has_value(); }));
  EXPECT_FALSE(found);
}

TEST_F(EndsTest, AnAttemptThatReadAnExpiredKeyRunsAgainAlthoughNoneIsLeft) {
  bool needs_preparation = false;
  ASSERT_TRUE(eventually([&] {
    expire_behind_backlog({"k"});
    Attempt attempt = node_.attempt();
    if (!attempt.get("locks", "k")) return false;  // the leader was faster
    EXPECT_TRUE(eventually([&] { return !node_.moment().get("locks", "k"); }));
    expect_ok(table_.put("other", ""));  // the pass that removed the key is over
    CallTime time;
    needs_preparation = attempt.prepare(time).has_value();
    return true;
  }));
  EXPECT_TRUE(needs_preparation);
}

TEST(Until, IsRoundedUpAndNeverWraps) {
  using Ms = std::chrono::milliseconds;
  EXPECT_EQ(Until(1ns).time(), 1ms);
  EXPECT_EQ(Until(1'000'001ns).time(), 2ms);
  EXPECT_EQ(Until(2s).time(), 2s);
  EXPECT_EQ(Until(-1ns).time(), 0ms);
  EXPECT_EQ(Until(std::chrono::duration<double>(0.0015)).time(), 2ms);
  EXPECT_EQ(Until(std::chrono::hours::max()).time(), Ms::max());
  EXPECT_EQ(Until(std::chrono::hours::min()).time(), Ms::min());
  EXPECT_FALSE(Until(1ms).is_wall());
  const Until wall = system_clock::time_point(1ms + system_clock::duration(1));
  EXPECT_TRUE(wall.is_wall());
  EXPECT_EQ(wall.time(), 2ms);
}

TEST(WriteOptions, MayBeWrittenInEveryWay) {
  EXPECT_EQ(WriteOptions{5s}.timeout, 5s);
  EXPECT_EQ(WriteOptions{.timeout = 5s}.time_to_live, std::nullopt);
  const WriteOptions none = {};
  EXPECT_EQ(none.timeout, std::nullopt);
}

}  // namespace ends_test
}  // namespace
}  // namespace ram
