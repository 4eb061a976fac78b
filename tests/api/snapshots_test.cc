// Table::snapshot and Table::follow.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace ram::testing;
using ::testing::ElementsAre;

// Writes down the calls of a SnapshotListener, a line each.
class ListenerCalls {
 public:
  SnapshotListener listener() {
    return {.on_snapshot =
                [this](const Snapshot& snapshot) {
                  std::string line = "snapshot";
                  for (const auto& [key, value] : snapshot) {
                    line.append(" ").append(key).append("=").append(value);
                  }
                  add(line);
                },
            .on_change =
                [this](const Change& change) {
                  add(std::string(change.key).append("=").append(change.value.value_or("gone")));
                },
            .on_interrupted = [this](const Status& why) { add(code_name(why.code())); }};
  }
  // Waits until there are at least `count` lines.
  std::vector<std::string> lines(size_t count) {
    std::vector<std::string> seen;
    EXPECT_TRUE(eventually([&] {
      const std::lock_guard lock(mutex_);
      seen = lines_;
      return seen.size() >= count;
    }));
    return seen;
  }

 private:
  void add(std::string_view line) {
    const std::lock_guard lock(mutex_);
    lines_.emplace_back(line);
  }

  std::mutex mutex_;
  std::vector<std::string> lines_;
};

void keep_a_short_history(NodeOptions& options) {
  options.watch_history_bytes = size_t{1} << 20;
}

class Snapshots : public ::testing::Test {
 protected:
  void overrun_history() {
    const std::string large(size_t{64} << 10, 'x');
    for (int i = 0; i < 40; ++i) ASSERT_TRUE(table_.put("other", large).ok());
  }

  TestCluster cluster_{1, keep_a_short_history};
  Table table_ = cluster_[0].table("t");
  ListenerCalls calls_;
};

TEST_F(Snapshots, ALoopSeesEachKeyWithThePrefixOnceAndInOrder) {
  EXPECT_TRUE(table_.snapshot().empty());
  std::map<std::string, std::string> users;
  Batch batch;
  for (int i = 0; i < 1'500; ++i) {
    const std::string id = std::to_string(i);
    batch.put(table_, "user:" + id, id).put(table_, "usex:" + id, id);
    users["user:" + id] = id;
  }
  ASSERT_TRUE(cluster_[0].commit(batch).ok());
  EXPECT_EQ(table_.snapshot().size(), 3'000U);

  auto expected = users.begin();
  for (const auto& [key, value] : table_.snapshot("user:")) {
    if (expected == users.begin()) {
      ASSERT_TRUE(table_.clear().ok());
    }
    ASSERT_NE(expected, users.end());
    ASSERT_EQ(key, expected->first);
    ASSERT_EQ(value, expected->second);
    ++expected;
  }
  EXPECT_EQ(expected, users.end());
}

TEST_F(Snapshots, NoChangeIsMissedOrRepeatedBetweenTheSnapshotAndTheWatch) {
  ASSERT_TRUE(table_.put("n", "0").ok());
  const std::jthread writer([this](const std::stop_token& stop) {
    while (!stop.stop_requested()) EXPECT_TRUE(table_.add("n", 1).ok());
  });
  for (int round = 0; round < 30; ++round) {
    ListenerCalls calls;
    const Result<SnapshotWatch> watch = table_.follow("n", calls.listener());
    ASSERT_TRUE(watch.ok()) << watch.status().message();
    const std::vector<std::string> lines = calls.lines(2);
    const int first = std::stoi(lines.at(0).substr(std::string("snapshot n=").size()));
    EXPECT_EQ(lines.at(1), "n=" + std::to_string(first + 1));
  }
}

TEST_F(Snapshots, AListenerThatFallsBehindTheHistoryGetsANewSnapshot) {
  std::promise<void> go_on;
  SnapshotListener listener = calls_.listener();
  listener.on_change = [note = listener.on_change,
                        may_go_on = go_on.get_future().share()](const Change& change) {
    note(change);
    may_go_on.wait();
  };
  const Result<SnapshotWatch> watch = table_.follow("k", listener);
  EXPECT_TRUE(table_.put("k", "1").ok());
  calls_.lines(2);
  EXPECT_TRUE(table_.put("k", "2").ok());
  overrun_history();
  go_on.set_value();
  calls_.lines(4);
  EXPECT_TRUE(table_.erase("k").ok());
  EXPECT_THAT(calls_.lines(5),
              ElementsAre("snapshot", "k=1", "overloaded", "snapshot k=2", "k=gone"));
}

TEST_F(Snapshots, ANewSnapshotThatCannotBeFollowedIsAnotherInterruption) {
  int snapshots = 0;
  SnapshotListener listener = calls_.listener();
  listener.on_change = [this](const Change&) { overrun_history(); };
  listener.on_snapshot = [&, note = listener.on_snapshot](const Snapshot& snapshot) {
    note(snapshot);
    if (++snapshots == 2) overrun_history();
  };
  const Result<SnapshotWatch> watch = table_.follow("k", listener);
  EXPECT_TRUE(table_.put("k", "1").ok());
  EXPECT_THAT(calls_.lines(5),
              ElementsAre("snapshot", "overloaded", "snapshot k=1", "overloaded", "snapshot k=1"));
}

TEST_F(Snapshots, APositionThatIsTooOldGivesASnapshot) {
  const Place old = table_.snapshot().place();
  ASSERT_TRUE(table_.put("k", "1").ok());
  overrun_history();
  const Result<SnapshotWatch> watch = table_.follow("k", calls_.listener(), {.after = old});
  EXPECT_THAT(calls_.lines(1), ElementsAre("snapshot k=1"));
}

TEST_F(Snapshots, AWatchIsToldThatItsNodeIsGoneAndOutlivesIt) {
  const Result<SnapshotWatch> watch = table_.follow("k", calls_.listener());
  const uint64_t revision = *table_.put("k", "1");
  calls_.lines(2);
  cluster_.destroy(0);
  EXPECT_THAT(calls_.lines(3), ElementsAre("snapshot", "k=1", "unavailable"));
  EXPECT_EQ(watch->place().revision, revision);
}

TEST_F(Snapshots, TheLastCallbackMayCallTheNodeThatIsBeingDestroyed) {
  std::promise<void> destroyed;
  std::promise<Code> answer;
  SnapshotListener listener = calls_.listener();
  listener.on_interrupted = [&, is_destroyed = destroyed.get_future().share()](const Status&) {
    // Gives a destructor that does not wait for this callback the time to end.
    const bool is_late =
        is_destroyed.wait_for(std::chrono::milliseconds(200)) == std::future_status::ready;
    answer.set_value(is_late ? Code::kOk : table_.put("k", "1").status().code());
  };
  const Result<SnapshotWatch> watch = table_.follow("k", listener);
  cluster_.destroy(0);
  destroyed.set_value();
  EXPECT_EQ(answer.get_future().get(), Code::kUnavailable);
}

TEST_F(Snapshots, BadArgumentsAreRefused) {
  const std::string too_long(size_t{1} << 20, 'k');
  EXPECT_EQ(table_.snapshot(too_long).status().code(), Code::kInvalid);
  EXPECT_EQ(table_.follow(too_long, calls_.listener()).status().code(), Code::kInvalid);
  EXPECT_EQ(table_.follow("k", {}).status().code(), Code::kInvalid);
}

// The idiom of a listener that locks a weak_ptr, and so becomes the last owner of its watch.
TEST_F(Snapshots, EachCallbackMayDestroyItsOwnWatch) {
  for (const std::string_view last : {"change", "interrupted", "snapshot"}) {
    SCOPED_TRACE(last);
    std::promise<void> may_continue;
    std::atomic<bool> is_armed = false;
    std::atomic<bool> is_in_change = false;
    std::atomic<bool> is_destroyed = false;
    SnapshotWatch watch;
    auto capture = std::make_shared<int>();
    const std::weak_ptr<int> captured = capture;
    {
      const auto called = [&, kept = std::move(capture)](std::string_view name) {
        EXPECT_FALSE(is_destroyed) << name;
        if (!is_armed || name != last) return;
        watch = {};
        is_destroyed = *kept == 0;  // the listener still exists
      };
      const std::shared_future<void> continues = may_continue.get_future();
      watch = *table_.follow(
          "k", {.on_snapshot = [called](const Snapshot&) { called("snapshot"); },
                .on_change =
                    [called, continues, &is_in_change](const Change&) {
                      is_in_change = true;
                      continues.wait();
                      called("change");
                    },
                .on_interrupted = [called](const Status&) { called("interrupted"); }});
    }
    is_armed = true;
    ASSERT_TRUE(table_.put("k", "1").ok());
    // Otherwise the history could be overrun before any change is delivered.
    EXPECT_TRUE(eventually([&] { return is_in_change.load(); }));
    ASSERT_TRUE(table_.put("k", "2").ok());
    overrun_history();
    may_continue.set_value();
    ASSERT_TRUE(eventually([&] { return is_destroyed && captured.expired(); }));
    EXPECT_TRUE(table_.put("k", "3").ok());
  }
}

TEST(SnapshotsDeathTest, ANodeThatOnSnapshotDestroysEndsTheProcessWithItsReason) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto destroy_in_callback = [] {
    TestCluster cluster(1);
    (void)cluster[0].table("t").follow(
        "", {.on_snapshot = [&cluster](const Snapshot&) { cluster.destroy(0); },
             .on_change = [](const Change&) {}});
  };
  EXPECT_DEATH(destroy_in_callback(), "a node was destroyed in one of its own callbacks");
}

TEST(SnapshotsOfACluster, AWatchResumesOnAnotherNodeWithoutASnapshot) {
  TestCluster cluster(2);
  Table table = cluster[0].table("t");
  ASSERT_TRUE(table.put("k", "1").ok());
  ListenerCalls calls;
  Place reached;
  {
    const Result<SnapshotWatch> watch = table.follow("k", calls.listener());
    ASSERT_TRUE(table.put("k", "2").ok());
    calls.lines(2);
    reached = watch->place();
  }
  ASSERT_TRUE(table.put("k", "3").ok());
  const auto resumed = cluster[1].table("t").follow("k", calls.listener(), {.after = reached});
  EXPECT_THAT(calls.lines(3), ElementsAre("snapshot k=1", "k=2", "k=3"));
}

}  // namespace
}  // namespace ram
