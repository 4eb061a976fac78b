#include "node/writes/replication_waits.h"

#include <gtest/gtest.h>

#include <string>

#include "consensus/ports.h"

namespace ram::node {
namespace {

using namespace std::chrono_literals;

// One of two initial voters. It receives no messages.
struct LoneReplica final : consensus::Transport, consensus::StateMachine {
  LoneReplica() {
    const auto voter = consensus::Role::kVoter;
    replica.found(Instant(1s), {.servers = {{NodeId(1), "", voter}, {NodeId(2), "", voter}}});
  }
  void send(NodeId, consensus::Message) override {}
  void on_log_changed(LogIndex) override {}
  void on_committed(LogIndex) override {}
  void on_install(const consensus::SnapshotToken&, NodeId) override {}

  consensus::Replica replica{NodeId(1), {}, 1, *this, *this};
};

class CopiesTest : public ::testing::Test {
 protected:
  void add(uint64_t index, size_t wanted, Duration deadline) {
    copies.add(LogIndex(index), wanted, Instant(deadline), [this, index](size_t reached) {
      ended += std::to_string(index) + ":" + std::to_string(reached) + " ";
    });
  }

  LoneReplica member;
  ReplicationWaits copies;
  std::string ended;
};

TEST_F(CopiesTest, AnAnswerCoversWaitsForLowerIndexes) {
  add(3, 2, 5s);
  add(5, 2, 5s);
  add(7, 2, 5s);
  copies.on_answer({LogIndex(5), 2});
  EXPECT_EQ(ended, "");
  copies.turn(member.replica);
  EXPECT_EQ(ended, "3:2 5:2 ");
}

TEST_F(CopiesTest, AtTheDeadlineItIsSaidHowManyThereAre) {
  add(3, 2, 5s);
  add(4, 2, 6s);
  copies.on_answer({LogIndex(4), 1});
  copies.turn(member.replica);
  EXPECT_EQ(copies.expire(Instant(5s)), Instant(6s));
  EXPECT_EQ(ended, "3:1 ");
  copies.stop();
  EXPECT_EQ(ended, "3:1 4:1 ");
}

}  // namespace
}  // namespace ram::node
