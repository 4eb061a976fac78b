// Watches of programs that embed a node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using namespace ram::testing;

// Records the events received, and how the watch ended, as text.
class Heard {
 public:
  Callback<Result<Change>> listener() {
    return [this](const Result<Change>& change) { add(change); };
  }
  std::vector<std::string> all() const {
    const std::lock_guard lock(mutex_);
    return all_;
  }
  Place last() const {
    const std::lock_guard lock(mutex_);
    return last_;
  }
  bool has(size_t count) const {
    return eventually([&] { return all().size() >= count; });
  }

 private:
  void add(const Result<Change>& change) {
    const std::lock_guard lock(mutex_);
    if (!change.ok()) return all_.push_back(change.status().message());
    all_.push_back(std::string(cause_name(change->cause)) + " " + std::string(change->table) + "/" +
                   std::string(change->key) +
                   (change->value ? "=" + std::string(*change->value) : ""));
    last_ = change->place;
  }

  mutable std::mutex mutex_;
  std::vector<std::string> all_;
  Place last_;
};

class WatchesOfNodes : public ::testing::Test {
 protected:
  TestCluster cluster_{3};
  Table colors_ = cluster_[0].table("colors");
};

TEST_F(WatchesOfNodes, TellWhatChangesAndWhy) {
  Heard key, prefix, all;
  const Result<Watch> one = cluster_[1].table("colors").watch("sky", key.listener());
  const Result<Watch> two = cluster_[1].table("colors").watch_prefix("s", prefix.listener());
  const Result<Watch> three = cluster_[2].watch(all.listener());
  ASSERT_TRUE(one.ok() && two.ok() && three.ok());
  ASSERT_TRUE(colors_.put("sky", "blue").ok());
  ASSERT_TRUE(colors_.put("sun", "red", {.time_to_live = 1ms}).ok());
  ASSERT_TRUE(prefix.has(3));
  ASSERT_TRUE(colors_.erase("sky").ok());
  ASSERT_TRUE(colors_.put("sea", "green").ok());
  ASSERT_TRUE(colors_.clear().ok());
  ASSERT_TRUE(all.has(6) && prefix.has(6) && key.has(3));
  EXPECT_THAT(key.all(),
              ElementsAre("put colors/sky=blue", "erased colors/sky", "cleared colors/"));
  EXPECT_THAT(prefix.all(),
              ElementsAre("put colors/sky=blue", "put colors/sun=red", "expired colors/sun",
                          "erased colors/sky", "put colors/sea=green", "cleared colors/"));
  EXPECT_EQ(all.all(), prefix.all());
}

TEST_F(WatchesOfNodes, GoOnAtAnotherNode) {
  Heard before, after;
  const Result<Watch> one = colors_.watch_prefix("", before.listener());
  ASSERT_TRUE(colors_.put("a", "1").ok());
  ASSERT_TRUE(before.has(1));
  cluster_.destroy(0);
  Table elsewhere = cluster_[1].table("colors");
  ASSERT_TRUE(eventually([&] { return elsewhere.put("b", "2").ok(); }));
  const Result<Watch> two = elsewhere.watch_prefix("", after.listener(), {.after = before.last()});
  ASSERT_TRUE(two.ok()) << two.status().message();
  ASSERT_TRUE(after.has(1));
  EXPECT_THAT(after.all(), ElementsAre("put colors/b=2"));
}

TEST_F(WatchesOfNodes, APlaceThatIsNotSeenYetIsWaitedForAndNoneIsRefused) {
  Heard heard;
  for (int i = 0; i < 50; ++i) {
    const uint64_t revision = *colors_.put("a", std::to_string(i));
    const Result<Watch> made =
        cluster_[2].watch(heard.listener(), {.after = Place{.revision = revision}});
    EXPECT_TRUE(made.ok()) << made.status().message();
  }
  const Place future{cluster_[2].moment().revision() + 1'000'000};
  const Result<Watch> none = cluster_[2].watch(heard.listener(), {.after = future});
  EXPECT_EQ(none.status().code(), Code::kInvalid);
  EXPECT_THAT(none.status().message(), HasSubstr("read the data again"));
  // To recover, watch again from a current revision.
  ASSERT_TRUE(cluster_[2].fence().ok());
  const uint64_t revision = cluster_[2].moment().revision();
  EXPECT_TRUE(cluster_[2].watch(heard.listener(), {.after = Place{revision}}).ok());
}

TEST_F(WatchesOfNodes, AListenerMayCallItsNodeButNotStopIt) {
  Heard heard;
  Status stopped;
  Table table = cluster_[0].table("t");
  const Result<Watch> watch = colors_.watch("a", [&](const Result<Change>& change) {
    if (!change.ok()) return;
    stopped = cluster_[0].stop();
    EXPECT_TRUE(table.put("seen", *change->value).ok());
  });
  ASSERT_TRUE(colors_.put("a", "1").ok());
  EXPECT_TRUE(eventually([&] { return table.get("seen").value() == "1"; }));
  EXPECT_EQ(stopped.code(), Code::kInvalid);
}

TEST_F(WatchesOfNodes, ANodeThatStopsSaysSo) {
  Heard heard;
  const Result<Watch> one = colors_.watch("a", heard.listener());
  EXPECT_TRUE(cluster_[0].stop().ok());
  EXPECT_THAT(heard.all(), ElementsAre("the node has stopped"));
  EXPECT_EQ(colors_.watch("a", heard.listener()).status().code(), Code::kUnavailable);
  cluster_.destroy(0);  // `one` outlives its node
}

TEST_F(WatchesOfNodes, ListenersToEventsAreTakenBack) {
  for (int i = 0; i < 200; ++i) {  // more than there may be at once
    ASSERT_TRUE(eventually([&] { return cluster_[0].listen([](const Event&) {}).ok(); }));
  }
  std::mutex mutex;
  bool told = false;
  std::optional<Result<Listening>> last;
  // Cancelled listeners free their places after a short delay.
  ASSERT_TRUE(eventually([&] {
    last.emplace(cluster_[0].listen([&](const Event&) {
      const std::lock_guard lock(mutex);
      told = true;
    }));
    return last->ok();
  }));
  EXPECT_TRUE(eventually([&] {
    const std::lock_guard lock(mutex);
    return told;
  }));
}

}  // namespace
}  // namespace ram
