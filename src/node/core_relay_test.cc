// Long writes that are lost when the route between the leader and a follower changes. They must be
// sent again at once: their own timeout allows for the slowest link, and takes seconds.
#include "node/testing/test_village.h"

#include "base/limits.h"
#include "base/slowest_link.h"

namespace ram::node {
namespace {

constexpr size_t kLongBytes = size_t{1} << 20;
// Several election timeouts, but less than any timeout for kLongBytes.
constexpr Duration kResendBound = carried_in(kLongBytes);

template <size_t kNodes>
class RelayTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(cluster.until([&] { return cluster.all_ok(); }));
    cluster.run(500ms);  // relays that began during the election end
    leader = cluster.leader();
    follower = after_leader(1);
  }

  static std::string address_of(size_t node) { return "n" + std::to_string(node) + ":1"; }
  size_t after_leader(size_t steps) const { return (leader + steps) % kNodes; }

  // Leaves the follower with no link but that to `carrier`.
  void relay_through(size_t carrier) {
    cluster.mend();
    for (size_t node = 0; node < kNodes; ++node) {
      if (node != follower && node != carrier) cluster.cut(follower, node);
    }
  }

  void start_long_write(size_t node) {
    cluster.core(node).submit(cluster.now(), put("long", std::string(kLongBytes, 'v')), kNever,
                              [](const Status&, const value::Reply*) {});
  }

  bool follower_has_long_write() {
    return cluster.in_memory(follower, "long").size() == kLongBytes;
  }

  ::testing::AssertionResult follower_catches_up() {
    const Instant start = cluster.now();
    if (auto found = cluster.until([&] { return follower_has_long_write(); }); !found) return found;
    if (cluster.leader() != leader) return ::testing::AssertionFailure() << "the leader changed";
    const Duration took = cluster.now() - start;
    if (took < kResendBound) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "it took " << took / 1ms << " ms of simulated time";
  }

  // Hands the leader a message that the follower once sent through `carrier`.
  void deliver_late_message(size_t carrier) {
    const ClusterId id = cluster.core(leader).cluster();
    const Relay relay{
        encode_frame({id, cluster.id(follower), cluster.id(leader)}, CopiesRequest{})};
    cluster.core(leader).receive(cluster.now(), {cluster.id(carrier), address_of(carrier)},
                                 frame_of({id, cluster.id(carrier), cluster.id(leader)}, relay));
  }

  // Starts a long write at `sender`, and loses it on its connection to the carrier.
  void lose_on_first_hop(size_t sender, size_t carrier) {
    relay_through(carrier);
    cluster.run(500ms);
    cluster.cut(sender, carrier);
    start_long_write(sender);
    cluster.run(5ms);
    relay_through(carrier);
    cluster.core(sender).link_up(cluster.now(), address_of(carrier));
  }

  Village cluster{kNodes};
  size_t leader = 0;
  size_t follower = 0;
};

using Relaying = RelayTest<3>;
using RelayingAmongFive = RelayTest<5>;

// The carrier may know another incarnation than the asker does. This one has heard of no other.
TEST_F(Relaying, ALeaderDropsAReadBarrierForAnotherIncarnation) {
  NodeCore& core = cluster.core(leader);
  const size_t carrier = after_leader(2);
  const auto frames_sent = [&] {
    core.turn(cluster.now());
    return cluster.sent_to(address_of(follower)) + cluster.sent_to(address_of(carrier));
  };
  const auto is_answered = [&](NodeId incarnation) {
    Heading heading{core.cluster(), cluster.id(follower), cluster.id(leader)};
    heading.destination_incarnation = incarnation;
    const Relay relay{encode_frame(heading, FenceRequest{Nonce(1), /*quorum=*/true})};
    const size_t before = frames_sent();
    core.receive(cluster.now(), {cluster.id(carrier), address_of(carrier)},
                 frame_of({core.cluster(), cluster.id(carrier), cluster.id(leader)}, relay));
    return frames_sent() > before;
  };
  EXPECT_FALSE(is_answered(NodeId(999)));
  EXPECT_TRUE(is_answered(NodeId()));
}

TEST_F(Relaying, TheLeaderResendsWhenARelayStarts) {
  cluster.cut(leader, follower);
  start_long_write(leader);
  EXPECT_TRUE(follower_catches_up());
}

// It still hears the leader, so no change of leader makes it resend.
TEST_F(Relaying, TheFollowerResendsWhenARelayStarts) {
  cluster.cut_one_way(follower, leader);
  start_long_write(follower);
  EXPECT_TRUE(follower_catches_up());
}

// For an election timeout after a link has healed, the follower still uses the relay as well. The
// leader then has a relay at hand before it misses the follower.
TEST_F(Relaying, TheLeaderResendsWhenTheLinkBreaksAgainSoonAfterHealing) {
  for (Duration healed = 0ms; healed <= 250ms; healed += 10ms) {
    ASSERT_TRUE(cluster.write_and_wait(follower, "long", "short"));
    cluster.cut(leader, follower);
    cluster.run(300ms);
    cluster.mend();
    cluster.run(healed);
    cluster.cut(leader, follower);
    start_long_write(leader);
    cluster.run(3ms);
    cluster.write(follower, put("k", "v"));
    EXPECT_TRUE(follower_catches_up()) << "healed for " << healed / 1ms << " ms";
    cluster.mend();
    cluster.run(500ms);
  }
}

TEST_F(Relaying, TheLeaderResendsWhenItsLinkToTheCarrierReconnects) {
  lose_on_first_hop(leader, after_leader(2));
  EXPECT_TRUE(follower_catches_up());
}

TEST_F(Relaying, TheFollowerResendsWhenItsLinkToTheCarrierReconnects) {
  lose_on_first_hop(follower, after_leader(2));
  EXPECT_TRUE(follower_catches_up());
}

TEST_F(RelayingAmongFive, TheLeaderResendsWhenTheCarrierChanges) {
  relay_through(after_leader(2));
  cluster.run(1s);
  relay_through(after_leader(3));
  start_long_write(leader);
  EXPECT_TRUE(follower_catches_up());
}

TEST_F(RelayingAmongFive, TheFollowerResendsWhenTheCarrierChanges) {
  relay_through(after_leader(2));
  cluster.run(1s);
  relay_through(after_leader(3));
  start_long_write(follower);
  EXPECT_TRUE(follower_catches_up());
}

TEST_F(RelayingAmongFive, TheBacklogOfAFormerCarrierCausesNoResends) {
  relay_through(after_leader(2));
  cluster.run(1s);
  cluster.limit_logs(8 * kLinkBytesPerSecondMin);
  start_long_write(leader);
  for (int late = 0; late < 100; ++late) {
    deliver_late_message(after_leader(3));
    cluster.run(3ms);
  }
  ASSERT_TRUE(cluster.until([&] { return follower_has_long_write(); }));
  // One copy to each of the four, and two hops through the carrier.
  EXPECT_LT(cluster.log_bytes(), 13 * kLongBytes / 2);
}

TEST_F(Relaying, NothingIsResentWhileTheRouteStays) {
  cluster.cut(leader, follower);
  cluster.run(500ms);
  cluster.limit_logs(8 * kLinkBytesPerSecondMin);  // a hop takes a dozen heartbeats
  start_long_write(follower);
  ASSERT_TRUE(cluster.until([&] { return follower_has_long_write(); }));
  cluster.run(1s);
  // Two hops to the leader, two back, one to the carrier, and one on the broken link.
  EXPECT_LT(cluster.log_bytes(), 13 * kLongBytes / 2);
}

}  // namespace
}  // namespace ram::node
