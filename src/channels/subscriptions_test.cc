#include "channels/subscriptions.h"

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/limits.h"

namespace ram::channels {
namespace {

class AudienceTest : public ::testing::Test {
 protected:
  AudienceTest() { audience->open(); }

  Subscriptions::Listener listener(const std::string& name) {
    return [this, name](const Result<Message>& heard) {
      said += name + ":";
      if (heard.ok()) {
        said += std::string(heard->channel) + "=" + std::string(heard->text) + " ";
      } else {
        said += "(" + heard.status().message() + ") ";
      }
    };
  }
  Subscription subscribe(ChannelKind kind, std::string_view name, const std::string& who) {
    Result<Subscription> made = audience->subscribe({kind, name}, listener(who));
    EXPECT_TRUE(made.ok()) << made.status().message();
    return *std::move(made);
  }
  std::string tell(ChannelKind kind, std::string_view channel) {
    audience->tell({kind, channel}, "m");
    return std::exchange(said, {});
  }

  const std::shared_ptr<Subscriptions> audience = std::make_shared<Subscriptions>();
  std::string said;
};

TEST_F(AudienceTest, ChannelsThenPatternsHearWhatIsTheirs) {
  EXPECT_TRUE(audience->is_empty());
  const Subscription one = subscribe(ChannelKind::kPlain, "news", "one");
  const Subscription two = subscribe(ChannelKind::kPattern, "n*", "two");
  const Subscription three = subscribe(ChannelKind::kSharded, "news", "three");
  EXPECT_FALSE(audience->is_empty());
  EXPECT_EQ(tell(ChannelKind::kPlain, "news"), "one:news=m two:news=m ");
  EXPECT_EQ(tell(ChannelKind::kPlain, "n*"), "two:n*=m ");
  EXPECT_EQ(tell(ChannelKind::kSharded, "news"), "three:news=m ");
  EXPECT_EQ(tell(ChannelKind::kPlain, "other"), "");
}

TEST_F(AudienceTest, AnEndedSubscriptionHearsNothingMore) {
  std::optional<Subscription> one = subscribe(ChannelKind::kPlain, "a", "one");
  Subscription two = subscribe(ChannelKind::kPlain, "a", "two");
  one.reset();
  EXPECT_EQ(tell(ChannelKind::kPlain, "a"), "two:a=m ");
  two = Subscription();
  EXPECT_EQ(tell(ChannelKind::kPlain, "a"), "");
  EXPECT_TRUE(audience->is_empty());
  EXPECT_EQ(audience->count({ChannelKind::kPlain, "a"}), 0U);
}

TEST_F(AudienceTest, AListenerMayEndItself) {
  std::optional<Subscription> own;
  int heard = 0;
  own = *audience->subscribe({ChannelKind::kPlain, "a"}, [&](const Result<Message>&) {
    ++heard;
    own.reset();
  });
  tell(ChannelKind::kPlain, "a");
  tell(ChannelKind::kPlain, "a");
  EXPECT_EQ(heard, 1);
}

TEST_F(AudienceTest, AllAreToldThatSomethingWasMissedAndMaySubscribeAgain) {
  const Subscription one = subscribe(ChannelKind::kPlain, "a", "one");
  audience->end_all(Status::unavailable("missed"));
  EXPECT_EQ(std::exchange(said, {}), "one:(missed) ");
  EXPECT_EQ(tell(ChannelKind::kPlain, "a"), "");
  const Subscription two = subscribe(ChannelKind::kPlain, "a", "two");
  EXPECT_EQ(tell(ChannelKind::kPlain, "a"), "two:a=m ");
  audience->close(Status::joining("later"));
  EXPECT_EQ(audience->subscribe({ChannelKind::kPlain, "a"}, listener("")).status().message(),
            "later");
}

TEST_F(AudienceTest, CountsAreOfAllNodes) {
  Subscription one = subscribe(ChannelKind::kPlain, "a", "one");
  one.count_as(5);
  const Subscription two = subscribe(ChannelKind::kPattern, "*", "two");
  SubscriberCount elsewhere;
  elsewhere.add({ChannelKind::kPlain, "a"}, 2);
  elsewhere.add({ChannelKind::kPlain, "b"}, 1);
  elsewhere.add({ChannelKind::kPattern, "[ab]"}, 3);
  audience->counts()->apply(NodeId(7), elsewhere.update({}, 1'000));
  EXPECT_EQ(audience->patterns(), 2U);
  EXPECT_EQ(audience->count({ChannelKind::kPlain, "a"}), 7U);
  EXPECT_EQ(audience->reached_by({ChannelKind::kPlain, "a"}), 11U);
  EXPECT_EQ(audience->reached_by({ChannelKind::kSharded, "a"}), 0U);
  const auto listed = [&](ChannelKind kind) {
    std::map<std::string, uint64_t> all;
    audience->for_each(kind, [&](std::string_view name, uint64_t subscribers) {
      EXPECT_TRUE(all.emplace(name, subscribers).second) << "twice: " << name;
    });
    return all;
  };
  EXPECT_EQ(listed(ChannelKind::kPlain), (std::map<std::string, uint64_t>{{"a", 7}, {"b", 1}}));
  EXPECT_EQ(listed(ChannelKind::kPattern),
            (std::map<std::string, uint64_t>{{"*", 1}, {"[ab]", 3}}));
  audience->counts()->forget(NodeId(7));
  audience->counts()->remove_forgotten();
  EXPECT_EQ(audience->patterns(), 1U);
  EXPECT_EQ(audience->reached_by({ChannelKind::kPlain, "a"}), 6U);
  audience->end_all(Status::unavailable(""));
  one.count_as(9);
  EXPECT_EQ(audience->count({ChannelKind::kPlain, "a"}), 0U) << "it has ended";
}

TEST_F(AudienceTest, HasBounds) {
  const std::string name(kKeyBytesMax, 'n');
  EXPECT_EQ(audience->subscribe({ChannelKind::kPlain, name + "n"}, listener("")).status().code(),
            Code::kInvalid);
  const std::string pattern(256, '*');
  EXPECT_TRUE(audience->subscribe({ChannelKind::kPattern, pattern}, listener("")).ok());
  EXPECT_EQ(
      audience->subscribe({ChannelKind::kPattern, pattern + "*"}, listener("")).status().message(),
      "a channel pattern has at most 256 bytes");
  std::vector<Subscription> many;
  for (;;) {
    Result<Subscription> made = audience->subscribe({ChannelKind::kPlain, name}, listener(""));
    if (!made.ok()) {
      EXPECT_EQ(made.status().code(), Code::kOverloaded);
      break;
    }
    many.push_back(*std::move(made));
  }
  EXPECT_GT(many.size(), 900U);
  audience->set_memory_limit(size_t{4} << 30);
  EXPECT_TRUE(audience->subscribe({ChannelKind::kPlain, name}, listener("")).ok());
  audience->set_memory_limit(size_t{1} << 30);
  EXPECT_FALSE(audience->subscribe({ChannelKind::kPlain, name}, listener("")).ok());
  many.pop_back();
  EXPECT_TRUE(audience->subscribe({ChannelKind::kPlain, name}, listener("")).ok());
}

TEST_F(AudienceTest, ALongListHasEachNameOnce) {
  std::vector<Subscription> all;
  std::vector<std::string> names;
  for (int i = 1'000; i < 1'600; ++i) {
    all.push_back(subscribe(ChannelKind::kSharded, names.emplace_back(std::to_string(i)), ""));
  }
  std::vector<std::string> listed;
  audience->for_each(ChannelKind::kSharded,
                     [&](std::string_view name, uint64_t) { listed.emplace_back(name); });
  EXPECT_EQ(listed, names);
}

// The caller may destroy what the listener uses right after it ends the subscription.
TEST_F(AudienceTest, UnsubscribingWaitsForARunningCallback) {
  std::atomic<bool> stop = false;
  std::thread node([&] {
    while (!stop) audience->tell({ChannelKind::kPlain, "a"}, "m");
  });
  for (int i = 0; i < 2'000; ++i) {
    auto mine = std::make_unique<std::string>();
    Subscription one =
        *audience->subscribe({ChannelKind::kPlain, "a"}, [&mine](const Result<Message>& heard) {
          mine->assign(heard->text);  // crashes when it is gone
        });
    one = Subscription();
    mine.reset();
  }
  stop = true;
  node.join();
}

}  // namespace
}  // namespace ram::channels
