// Messages between programs that embed a node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using namespace ram::testing;

class MessagesTest : public ::testing::Test {
 protected:
  // Records the messages received, and how the subscription ended, as text.
  class Heard {
   public:
    void add(const std::string& text) {
      const std::lock_guard lock(mutex_);
      all_.push_back(text);
    }
    std::vector<std::string> all() const {
      const std::lock_guard lock(mutex_);
      return all_;
    }
    bool has(size_t count) const {
      return eventually([&] { return all().size() >= count; });
    }

   private:
    mutable std::mutex mutex_;
    std::vector<std::string> all_;
  };

  static Callback<Result<Message>> into(Heard& heard) {
    return [&heard](const Result<Message>& message) {
      heard.add(message.ok() ? std::string(message->text) : message.status().message());
    };
  }

  TestCluster cluster_{3};
};

TEST_F(MessagesTest, AreHeardAtEveryNodeAndFindTheirData) {
  Heard heard[3];
  std::vector<Subscription> subscriptions;
  for (size_t i = 0; i < 3; ++i) {
    Node& node = cluster_[i];
    subscriptions.push_back(
        *node.subscribe("news", [&node, &mine = heard[i]](const Result<Message>& message) {
          const auto found = node.moment().get("t", message->text);
          mine.add(std::string(message->text) + (found ? " there" : " missing"));
        }));
  }
  for (size_t i = 0; i < 3; ++i) {
    const std::string text = "m" + std::to_string(i);
    Batch batch;
    batch.put("t", text, "").publish("news", text);
    ASSERT_TRUE(cluster_[i].commit(std::move(batch)).ok());
  }
  for (const Heard& mine : heard) {
    ASSERT_TRUE(mine.has(3));
    EXPECT_THAT(mine.all(), ElementsAre("m0 there", "m1 there", "m2 there"));
  }
}

TEST_F(MessagesTest, PublishTellsHowManyItReaches) {
  Heard heard;
  std::optional<Subscription> one = *cluster_[0].subscribe("news", into(heard));
  const Subscription two = *cluster_[1].subscribe("n*", into(heard), ChannelKind::kPattern);
  ASSERT_TRUE(eventually([&] { return *cluster_[2].publish("news", "x") == 2; }));
  EXPECT_EQ(cluster_[2].subscribers("news"), 1U);
  std::vector<std::string> patterns;
  cluster_[2].subscribed(ChannelKind::kPattern,
                         [&](std::string_view name, uint64_t) { patterns.emplace_back(name); });
  EXPECT_THAT(patterns, ElementsAre("n*"));
  one.reset();
  EXPECT_TRUE(eventually([&] { return *cluster_[2].publish("news", "x") == 1; }));

  Result<uint64_t> in_attempt = cluster_[1].transact([](Attempt& attempt) {
    const Result<BatchResult> done = attempt.apply(Batch().publish("news", "y"));
    EXPECT_EQ(done->answers.at(0).number, 1);
  });
  EXPECT_TRUE(in_attempt.ok());
  EXPECT_TRUE(eventually([&] { return heard.all().back() == "y"; }));
}

TEST_F(MessagesTest, ANodeThatStopsSaysSoToItsListeners) {
  Heard heard;
  const Subscription one = *cluster_[0].subscribe("news", into(heard));
  EXPECT_TRUE(cluster_[0].stop().ok());
  EXPECT_THAT(heard.all(), ElementsAre("the node has stopped"));
  EXPECT_THAT(cluster_[0].subscribe("news", into(heard)).status().message(),
              HasSubstr("the node has stopped"));
  cluster_.destroy(0);  // `one` outlives its node
}

TEST_F(MessagesTest, AListenerThatIsNoneIsRefused) {
  EXPECT_EQ(cluster_[0].subscribe("news", nullptr).status().code(), Code::kInvalid);
}

}  // namespace
}  // namespace ram
