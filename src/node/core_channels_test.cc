// Pub/sub: subscribers at any node get each message once, in the same order, and after the data
// that was written with it.
#include "node/testing/test_village.h"
#include "value/keys/key_events.h"
#include "value/testing/testing.h"

namespace ram::node {
namespace {

using value::OperationKind;
using value::testing::Transaction;

std::string publish(std::string_view channel, std::string_view text) {
  return Transaction()
      .put("last", text)
      .operation({.kind = OperationKind::kPublish, .key = channel, .value = text})
      .bytes();
}

class Messages : public NodeCoreMembers {
 protected:
  // Records the messages received at node `at`, and whether their data is visible.
  Subscription listen(size_t at, std::string_view channel) {
    Result<Subscription> made = village.audience(at).subscribe(
        {ChannelKind::kPlain, channel}, [this, at](const Result<Message>& message) {
          if (!message.ok()) {
            heard[at] += "(" + message.status().message() + ")";
            return;
          }
          heard[at] += std::string(message->text) + " ";
          EXPECT_GE(village.in_memory(at, "last"), message->text);
        });
    EXPECT_TRUE(made.ok()) << made.status().message();
    return *std::move(made);
  }
  void write(size_t at, const std::string& transaction) {
    const auto ended = village.write(at, transaction);
    ASSERT_TRUE(village.until([&] { return ended->has_value(); }));
    ASSERT_TRUE((*ended)->ok()) << (*ended)->message();
  }
  uint64_t count(size_t at, std::string_view channel) {
    return village.audience(at).count({ChannelKind::kPlain, channel});
  }

  std::string heard[3];
};

TEST_F(Messages, ReachEveryNodeInOneOrder) {
  const Subscription all[] = {listen(0, "c"), listen(1, "c"), listen(2, "c")};
  for (int i = 0; i < 30; ++i) {
    (void)village.write(static_cast<size_t>(i) % 3, publish("c", std::to_string(100 + i)));
  }
  village.run(100ms);
  EXPECT_EQ(heard[0].size(), 30U * 4);
  EXPECT_EQ(heard[0], heard[1]);
  EXPECT_EQ(heard[0], heard[2]);
}

TEST_F(Messages, WhatHasNoEffectSaysNothing) {
  const Subscription one = listen(0, "c");
  write(1, Transaction()
               .if_present("nobody")
               .operation({.kind = OperationKind::kPublish, .key = "c", .value = "1"})
               .bytes());
  write(1, Transaction()
               .step()
               .operation({.kind = OperationKind::kPublish, .key = "c", .value = "2"})
               .with(OperationKind::kIfPresent, "nobody")
               .step()
               .put("last", "3")
               .operation({.kind = OperationKind::kPublish, .key = "c", .value = "3"})
               .bytes());
  village.run(100ms);
  EXPECT_EQ(heard[0], "3 ");
}

TEST_F(Messages, EventsOfKeysAreToldEverywhereInTheirPlace) {
  std::string events[3];
  std::vector<Subscription> all;
  all.reserve(3);
  for (size_t at = 0; at < 3; ++at) {
    all.push_back(*village.audience(at).subscribe(
        {ChannelKind::kPattern, "*"}, [&events, at](const Result<Message>& message) {
          events[at].append(message->channel).append("=").append(message->text).append(" ");
        }));
  }
  const auto set = [](std::string_view letters) {
    return Transaction()
        .in(std::string(value::kSettingsTable))
        .put(value::kKeyEventsSetting, letters)
        .bytes();
  };
  write(0, Transaction().in("0").put("k", "0").bytes());
  write(1, set("Eg$n"));
  const value::Operation say{.kind = OperationKind::kPublish, .key = "c", .value = "hello"};
  const value::Operation call{
      .kind = OperationKind::kPublish, .key = value::kCalledChannel, .value = "$ setrange"};
  write(2, Transaction().in("0").add("k", 1).operation(say).erase("k").erase("k").bytes());
  write(0, Transaction().in("0").operation(call).put("a", "1").put("a", "2").bytes());
  // A failed step produces no events, and its command name is not used for other events.
  write(1, Transaction().in("0").step().put("b", "1").operation(call).add("b", 1).bytes());
  write(1, Transaction()
               .in("0")
               .step()
               .put("b", "x")
               .operation(call)
               .add("b", 1)
               .step()
               .put("b", "2")
               .bytes());
  write(1, set(""));
  write(1, Transaction().in("0").put("k", "0").bytes());
  village.run(100ms);
  EXPECT_EQ(events[0],
            "__keyevent@0__:incrby=k c=hello __keyevent@0__:del=k __keyevent@0__:new=a "
            "__keyevent@0__:setrange=a __keyevent@0__:set=a __keyevent@0__:new=b "
            "__keyevent@0__:set=b __keyevent@0__:setrange=b __keyevent@0__:set=b ");
  EXPECT_EQ(events[1], events[0]);
  EXPECT_EQ(events[2], events[0]);
}

TEST_F(Messages, ALaggingNodeGetsEveryMessage) {
  const size_t lost = follower();
  const size_t other = 3 - lost - village.leader();
  const Subscription one = listen(lost, "c");
  village.cut_off(lost, true);
  write(other, publish("c", "1"));
  write(other, publish("c", "2"));
  EXPECT_EQ(heard[lost], "");
  village.cut_off(lost, false);
  ASSERT_TRUE(village.until([&] { return heard[lost].size() == 4; }));
  EXPECT_EQ(heard[lost], "1 2 ");
}

TEST_F(Messages, MissedMessagesAreReported) {
  const size_t lost = follower();
  const Subscription one = listen(lost, "c");
  ASSERT_TRUE(evicted_unheard(village.leader(), lost));
  EXPECT_EQ(heard[lost], "");
  village.cut_off(lost, false);
  ASSERT_TRUE(village.until([&] { return !heard[lost].empty(); }));
  EXPECT_EQ(heard[lost], "(this node is not part of a cluster now)");
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  heard[lost].clear();
  const Subscription again = listen(lost, "c");
  write(village.leader(), publish("c", "1"));
  ASSERT_TRUE(village.until([&] { return !heard[lost].empty(); }));
  EXPECT_EQ(heard[lost], "1 ");
}

TEST(MessagesOfAShortLog, AWholeStateEndsSubscriptions) {
  CoreLimits limits;
  limits.log_entries = limits.transfer_log_entries = 20;
  Village village(3, limits);
  ASSERT_TRUE(village.until([&] { return village.all_ok(); }));
  const size_t lost = (village.leader() + 1) % 3;
  std::string heard;
  const auto listener = [&heard](const Result<Message>& message) {
    heard += message.ok() ? std::string(message->text) : message.status().message();
  };
  const Subscription one = *village.audience(lost).subscribe({ChannelKind::kPlain, "c"}, listener);
  village.cut_off(lost, true);
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(village.write_and_wait(village.leader(), "k", "v"));
  EXPECT_EQ(heard, "");
  village.cut_off(lost, false);
  ASSERT_TRUE(village.until([&] { return !heard.empty(); }));
  EXPECT_EQ(heard, "this node fell behind and installed a snapshot; messages were missed");
  EXPECT_TRUE(village.audience(lost).subscribe({ChannelKind::kPlain, "c"}, listener).ok());
}

TEST_F(Messages, EachNodeKnowsHowManySubscribeInAll) {
  Subscription one = listen(0, "c");
  const Subscription two = listen(1, "c"), three = listen(1, "d");
  const auto is = [this](std::string_view channel, uint64_t wanted) {
    return count(0, channel) == wanted && count(1, channel) == wanted &&
           count(2, channel) == wanted;
  };
  EXPECT_TRUE(village.until([&] { return is("c", 2) && is("d", 1); }));
  one = Subscription();
  EXPECT_TRUE(village.until([&] { return is("c", 1); }));
  // A dead node's subscribers count only for a while. A node that joins learns all counts.
  village.kill(1);
  EXPECT_TRUE(village.until([&] { return count(0, "c") + count(2, "d") == 0; }));
  const Subscription four = listen(0, "e");
  village.start(1);
  EXPECT_TRUE(village.until([&] { return count(1, "e") == 1 && count(2, "e") == 1; }));
}

class CountedMessages : public Messages {
 protected:
  CountedMessages() {
    village.audience(0).set_wake([] {});
  }

  // What the nodes 1 and 2 count for "c" at the moment when node 0 calls back.
  std::pair<uint64_t, uint64_t> counts_when_confirmed(const Subscription& subscription) {
    const auto counts = std::make_shared<std::optional<std::pair<uint64_t, uint64_t>>>();
    subscription.when_counted([this, counts] { counts->emplace(count(1, "c"), count(2, "c")); });
    EXPECT_TRUE(village.until([&] { return counts->has_value(); }));
    return counts->value_or(std::pair(UINT64_MAX, UINT64_MAX));
  }
};

TEST_F(CountedMessages, ASubscriptionIsConfirmedWhenAllNodesCountIt) {
  Subscription one = listen(0, "c");
  for (const uint64_t subscribers : {1U, 5U, 5U, 0U}) {
    one.count_as(subscribers);
    EXPECT_EQ(counts_when_confirmed(one), std::pair(subscribers, subscribers));
  }
}

// Sending the patterns takes longer than the wait for an unreachable member.
TEST_F(CountedMessages, ManyPatternsAreCountedAndUncountedWhenThatIsConfirmed) {
  const Subscription anchor = listen(0, "c");
  const auto patterns_when_confirmed = [&] {
    const auto counts = std::make_shared<std::optional<std::pair<size_t, size_t>>>();
    anchor.when_counted([this, counts] {
      counts->emplace(village.audience(1).patterns(), village.audience(2).patterns());
    });
    EXPECT_TRUE(village.until([&] { return counts->has_value(); }));
    return counts->value_or(std::pair(SIZE_MAX, SIZE_MAX));
  };
  const std::string prefix(240, 'u');
  std::vector<Subscription> all;
  while (all.size() < 5'000) {
    const std::string pattern = prefix + std::to_string(all.size()) + ":*";
    all.push_back(*village.audience(0).subscribe({ChannelKind::kPattern, pattern}, [](auto&&) {}));
  }
  EXPECT_EQ(patterns_when_confirmed(), std::pair(all.size(), all.size()));
  EXPECT_EQ(village.audience(2).reached_by({ChannelKind::kPlain, prefix + "4999:a"}), 1U);
  all.clear();
  EXPECT_EQ(patterns_when_confirmed(), std::pair(all.size(), all.size()));
}

TEST_F(CountedMessages, AnUnreachableNodeDelaysOnlyTheFirstConfirmation) {
  const size_t lost = village.leader() == 1 ? 2 : 1;
  village.cut_off(lost, true);
  Subscription one = listen(0, "c");
  const auto [first, second] = counts_when_confirmed(one);
  EXPECT_EQ(first + second, 1U);
  one.count_as(2);
  const auto is_confirmed = std::make_shared<bool>(false);
  one.when_counted([is_confirmed] { *is_confirmed = true; });
  village.run(20ms);
  EXPECT_TRUE(*is_confirmed);
  EXPECT_EQ(count(3 - lost, "c"), 2U);
}

}  // namespace
}  // namespace ram::node
