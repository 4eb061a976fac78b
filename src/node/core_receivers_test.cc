// What happens to a member that waits for a snapshot when the nodes that have it fail.
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "node/testing/test_hamlet.h"

namespace ram::node {
namespace {

// One of three nodes has fallen behind the log, and no piece of the snapshot that it requests
// arrives.
class Receiver : public ::testing::Test {
 protected:
  static CoreLimits limits() {
    CoreLimits limits;
    limits.log_entries = 40;
    limits.record_bytes = 1;
    return limits;
  }
  void SetUp() override {
    ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
    leader = hamlet.leader();
    receiver = hamlet.followers()[0];
    other = hamlet.followers()[1];
    ASSERT_TRUE(hamlet.write_and_wait(leader, "early", "v"));
    hamlet.run(50ms);
    hamlet.passes = [&](size_t from, size_t to, PeerMessage&) {
      return from != receiver && to != receiver;
    };
    ASSERT_TRUE(hamlet.write_some(leader, 100));
    ASSERT_TRUE(hamlet.write_and_wait(leader, "late", "v"));
    hamlet.passes = [](size_t, size_t, PeerMessage& message) {
      return !std::holds_alternative<StatePiece>(message);
    };
    ASSERT_TRUE(hamlet.until([&] { return hamlet.replica(receiver).installing(); }));
  }
  void let_all_pass() {
    hamlet.passes = [](size_t, size_t, PeerMessage&) { return true; };
  }

  Hamlet hamlet{3, limits()};
  size_t leader = 0, receiver = 0, other = 0;
};

TEST_F(Receiver, GetsTheSnapshotFromALeavingNodeAsALastResort) {
  hamlet.core(other).membership().leave();
  hamlet.kill(leader);
  let_all_pass();
  ASSERT_TRUE(hamlet.until([&] { return !hamlet.replica(receiver).installing(); }));
  EXPECT_TRUE(hamlet.write_and_wait(receiver, "early", "w"));
  EXPECT_EQ(hamlet.value(receiver, "late"), "v");
}

// The sender joined without the receiver's knowledge, and replaced another member.
TEST_F(Receiver, GetsTheStateFromAMemberThatItNeverHeardOf) {
  hamlet.passes = [this](size_t, size_t to, PeerMessage& message) {
    return to != receiver || !std::holds_alternative<StatePiece>(message);
  };
  const size_t newcomer = hamlet.move_in({Hamlet::address(leader)});
  ASSERT_TRUE(hamlet.until([&] { return hamlet.status(leader).members == 4; }));
  hamlet.core(other).membership().leave();
  ASSERT_TRUE(hamlet.until([&] {
    const consensus::Configuration& members = hamlet.replica(newcomer).committed();
    return members.servers.size() == 3 && members.voters() == 3 &&
           members.find(hamlet.id(newcomer)) != nullptr;
  }));
  hamlet.kill(other);
  ASSERT_TRUE(hamlet.replica(receiver).installing());
  ASSERT_EQ(hamlet.replica(receiver).latest().find(hamlet.id(newcomer)), nullptr);
  hamlet.kill(leader);
  let_all_pass();
  ASSERT_TRUE(hamlet.until([&] { return !hamlet.replica(receiver).installing(); }));
  ASSERT_TRUE(hamlet.until([&] { return hamlet.status(receiver).state == NodeState::kOk; }));
  EXPECT_TRUE(hamlet.write_and_wait(receiver, "early", "w"));
}

TEST_F(Receiver, GoesOnFromTheStateBeforeWhenAllOthersAreDead) {
  const uint64_t lost = hamlet.status(leader).revision;
  hamlet.kill(leader);
  hamlet.kill(other);
  let_all_pass();
  ASSERT_TRUE(hamlet.until([&] { return hamlet.lost(receiver); }));
  for (const char* words : {"was receiving a snapshot", "`ram recover`"}) {
    const std::string line = hamlet.status(receiver).waiting_for;
    EXPECT_NE(line.find(words), std::string::npos) << line;
  }
  const std::string report = hamlet.recover(receiver);
  EXPECT_EQ(report.substr(0, 9), "recovered") << report;
  EXPECT_NE(report.find("nor the snapshot"), std::string::npos) << report;
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  EXPECT_EQ(hamlet.value(receiver, "early"), "v");
  EXPECT_EQ(hamlet.value(receiver, "late"), "(absent)");
  ASSERT_TRUE(hamlet.write_and_wait(receiver, "late", "w"));
  EXPECT_GT(hamlet.status(receiver).revision, lost)
      << "no write has a revision of one that is lost";
  const size_t joiner = hamlet.move_in({Hamlet::address(receiver)});
  ASSERT_TRUE(hamlet.until([&] { return hamlet.status(joiner).state == NodeState::kOk; }));
  EXPECT_EQ(hamlet.value(joiner, "late"), "w");
}

// The leader died before it announced that the entries in the snapshot are stable.
TEST(ReceiverOfThree, GetsWhatTheDeadLeaderHadMadeVisible) {
  CoreLimits limits;
  limits.log_entries = 40;
  limits.record_bytes = 1;
  Hamlet hamlet(3, limits);
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  const size_t leader = hamlet.leader();
  const size_t receiver = hamlet.followers()[0], other = hamlet.followers()[1];
  ASSERT_TRUE(hamlet.write_and_wait(leader, "early", "v"));
  hamlet.run(50ms);
  const LogIndex told = hamlet.visible(other);
  const auto hide = [&](size_t to, PeerMessage& message) {
    if (to != other) return;
    if (auto* ping = std::get_if<Ping>(&message)) ping->news.stable = told;
    if (auto* raft = std::get_if<RaftMessage>(&message)) {
      if (auto* news = std::get_if<LeaderNews>(&raft->news)) news->stable = told;
    }
  };
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    hide(to, message);
    return from != receiver && to != receiver;
  };
  ASSERT_TRUE(hamlet.write_some(leader, 100));
  ASSERT_TRUE(hamlet.write_and_wait(leader, "late", "v"));
  hamlet.passes = [&](size_t, size_t to, PeerMessage& message) {
    hide(to, message);
    return !std::holds_alternative<StatePiece>(message);
  };
  ASSERT_TRUE(hamlet.until([&] { return hamlet.replica(receiver).installing(); }));
  ASSERT_EQ(hamlet.visible(other), told);
  hamlet.kill(leader);
  hamlet.passes = [](size_t, size_t, PeerMessage&) { return true; };
  ASSERT_TRUE(hamlet.until([&] { return !hamlet.replica(receiver).installing(); }));
  EXPECT_TRUE(hamlet.write_and_wait(receiver, "early", "w"));
  EXPECT_EQ(hamlet.value(receiver, "late"), "v");
}

// Two nodes survive. One has a complete state, and a log that ends before the snapshot that the
// other was waiting for.
TEST(ReceiverOfFive, DoesNotBlockANodeWithALongerLog) {
  CoreLimits limits;
  limits.log_entries = 40;
  limits.record_bytes = 1;
  Hamlet hamlet(5, limits);
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  const size_t leader = hamlet.leader();
  const size_t receiver = hamlet.followers()[0], better = hamlet.followers()[1];
  hamlet.passes = [&](size_t from, size_t to, PeerMessage&) {
    return from != receiver && to != receiver;
  };
  ASSERT_TRUE(hamlet.write_some(leader, 100));
  ASSERT_TRUE(hamlet.write_and_wait(leader, "late", "v"));
  hamlet.run(50ms);
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    return from != receiver && to != receiver && from != better && to != better &&
           !std::holds_alternative<StatePiece>(message);
  };
  ASSERT_TRUE(hamlet.write_some(leader, 100));
  hamlet.passes = [&](size_t from, size_t to, PeerMessage& message) {
    return from != better && to != better && !std::holds_alternative<StatePiece>(message);
  };
  ASSERT_TRUE(hamlet.until([&] { return hamlet.replica(receiver).installing(); }));
  for (size_t at = 0; at < 5; ++at) {
    if (at != receiver && at != better) hamlet.kill(at);
  }
  hamlet.passes = [](size_t, size_t, PeerMessage&) { return true; };
  ASSERT_TRUE(hamlet.until([&] { return hamlet.lost(receiver) && hamlet.lost(better); }));
  const std::string report = hamlet.recover(receiver);
  EXPECT_NE(report.find("has more of the log"), std::string::npos) << report;
  EXPECT_EQ(report.substr(0, 9), "recovered") << report;
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  EXPECT_EQ(hamlet.value(receiver, "late"), "v");
}

}  // namespace
}  // namespace ram::node
