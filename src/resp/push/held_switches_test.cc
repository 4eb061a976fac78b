// When +switch-master reaches a client that may be reconnecting.
#include "resp/push/held_switches.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>

namespace ram::resp {
namespace {

class HeldSwitchesTest : public testing::Test {
 protected:
  struct Listener final : Subscriber {
    Listener(uint64_t id, SentinelLibrary library) {
      own.id = id;
      own.sentinel_library = library;
    }
    SubscriberState& state() override { return own; }
    bool is_open() const override { return true; }
    bool may_read(std::string_view, std::string_view) override { return true; }
    void tell(const SharedBytes& message) override { heard += message.view(); }
    void feed(const SharedBytes&) override {}
    bool wants_more() override { return true; }
    void release_output() override {}
    void dismiss(std::string_view) override {}
    uint64_t under_way() const override { return 0; }
    bool has_answered(uint64_t) const override { return true; }

    SubscriberState own;
    std::string heard;
  };

  HeldSwitchesTest() {
    held_.start([this](const std::set<std::string>& addresses, const auto& done) {
      PortStates states;
      for (const std::string& address : addresses) states[address] = ports_.at(address);
      done(states);
    });
  }

  // This node is c. `down` is a member that is down, or empty.
  void switch_to(const std::string& master, const std::string& down) {
    const SentinelView before = view_;
    view_.master = master;
    for (auto& [member, is_up] : view_.is_up) is_up = member != down;
    held_.on_change(before, view_);
    for (Listener* const listener : {&ioredis_, &unknown_}) {
      EXPECT_TRUE(held_.hold(*listener, topic_, SharedBytes(std::string(master))));
    }
    held_.on_view(&view_);
  }
  void sweep(uint64_t times) {
    for (uint64_t i = 0; i < times; ++i) {
      held_.sweep();
      held_.on_view(&view_);
    }
  }

  const Topic topic_{ChannelKind::kPlain, "+switch-master"};
  SentinelView view_{.self = "c",
                     .master = "a",
                     .is_up = {{"a", true}, {"b", true}, {"c", true}},
                     .peer_address = {{"a", "A"}, {"b", "B"}}};
  PortStates ports_{{"A", PortState::kAnswers}, {"B", PortState::kAnswers}};
  Listener ioredis_{1, sentinel_library_named("ioredis(bullmq)")};
  Listener unknown_{2, sentinel_library_named("")};
  HeldSwitches held_;
};

TEST_F(HeldSwitchesTest, OtherLibrariesAndPatternsAreNotHeld) {
  Listener jedis(3, sentinel_library_named("jedis"));
  EXPECT_FALSE(held_.hold(jedis, topic_, {}));
  EXPECT_FALSE(held_.hold(unknown_, {ChannelKind::kPattern, "*"}, {}));
}

TEST_F(HeldSwitchesTest, AMasterThatHangsIsAnnouncedAtOnce) {
  ports_["A"] = PortState::kSilent;
  switch_to("b", "a");
  EXPECT_EQ(ioredis_.heard + unknown_.heard, "bb");
}

TEST_F(HeldSwitchesTest, AHandoverWaitsForOneSweep) {
  switch_to("b", "");
  EXPECT_EQ(ioredis_.heard + unknown_.heard, "");
  sweep(1);
  EXPECT_EQ(ioredis_.heard + unknown_.heard, "bb");
}

TEST_F(HeldSwitchesTest, ACrashWaitsLongerEvenIfTheNodeHasRestarted) {
  switch_to("b", "a");
  sweep(1);
  EXPECT_EQ(unknown_.heard, "b");
  sweep(HeldSwitches::kSweepsAfterLoss - 2);
  EXPECT_EQ(ioredis_.heard, "");
  sweep(1);
  EXPECT_EQ(ioredis_.heard, "b");
}

TEST_F(HeldSwitchesTest, ACrashThatOnlyTheProbeHasSeenRestartsTheWaitOnce) {
  switch_to("b", "");
  ports_["B"] = PortState::kClosed;
  sweep(HeldSwitches::kSweepsAfterLoss);
  EXPECT_EQ(ioredis_.heard, "");
  sweep(1);
  EXPECT_EQ(ioredis_.heard, "b");
}

TEST_F(HeldSwitchesTest, AHangAfterACrashIsAnnouncedAtOnce) {
  ports_["A"] = PortState::kClosed;
  switch_to("b", "a");
  ports_ = {{"A", PortState::kAnswers}, {"B", PortState::kSilent}};
  switch_to("c", "b");
  EXPECT_EQ(ioredis_.heard, "bc");
}

TEST_F(HeldSwitchesTest, TimeWithoutAMasterDoesNotCount) {
  switch_to("b", "a");
  for (uint64_t i = 0; i < HeldSwitches::kSweepsAfterLoss; ++i) {
    held_.sweep();
    held_.on_view(nullptr);
  }
  sweep(HeldSwitches::kSweepsAfterLoss - 1);
  EXPECT_EQ(ioredis_.heard, "");
}

TEST_F(HeldSwitchesTest, AClientThatHasUnsubscribedGetsNothing) {
  switch_to("b", "");
  held_.forget(ioredis_, topic_);
  sweep(1);
  EXPECT_EQ(ioredis_.heard, "");
  EXPECT_EQ(unknown_.heard, "b");
}

}  // namespace
}  // namespace ram::resp
