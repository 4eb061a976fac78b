// Half-alive nodes, alone and in pairs, with the default times (docs/internals/progress.md).

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "owners/owners.h"
#include "sim/plays/test_play.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim::half_alive {
namespace {

using namespace std::chrono_literals;

constexpr size_t kMtu = 1'400;

Swarm defaults(size_t voters = 3, size_t others = 0) {
  Swarm swarm = Script::swarm(voters, others);
  swarm.lease_times.reset();
  swarm.ordered = true;
  swarm.parameters.voters_max = static_cast<uint32_t>(voters);
  return swarm;
}

Swarm with_non_voter() {
  Swarm swarm = defaults(3, 1);
  swarm.non_voting = {3};
  return swarm;
}

NodeStatus status(const Place& place) {
  return place.core().status(place.clock().now());
}

bool names(const Place& at, const Place& culprit, const std::string& words) {
  return std::ranges::any_of(status(at).impairments, [&](const std::string& line) {
    return line.find(culprit.name() + " " + words) != std::string::npos;
  });
}

bool is_voter(const Place& at, const Place& member) {
  const consensus::Server* server = at.core().replica()->committed().find(member.id());
  return server != nullptr && server->role == consensus::Role::kVoter;
}

bool has_lock(const Place& place) {
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table("locks");
  return table != nullptr && reading.find(*table, reading.store().key("lock")) != nullptr;
}

// A running cluster. Its faults last until the end of the test.
class Cluster : public Script {
 public:
  explicit Cluster(const Swarm& settings = defaults(), size_t absent = 0) : Script(1, settings) {
    EXPECT_TRUE(found(settings.places() - absent));
    pass(1s);
  }
  ~Cluster() { EXPECT_EQ(failure(), ""); }

  Place& follower(size_t number = 0) { return other(number, {&leader()}); }

  void deafen(const Place& place) {
    for (const Place* from : but(place)) cut_one_way(*from, place);
  }
  void narrow_from(const Place& place) {
    for (const Place* to : but(place)) network().narrow(place.number(), to->number(), kMtu);
  }
  void narrow_to(const Place& place) {
    for (const Place* from : but(place)) network().narrow(from->number(), place.number(), kMtu);
  }
  void write_large(Place& place) { write(place, "large", std::string(200'000, 'x')); }

  Duration time_of_write(Place& place, size_t bytes = 1) {
    const WorldTime began = now();
    EXPECT_TRUE(written(place, "k", std::string(bytes, 'x')));
    return now() - began;
  }
  // Writes for `span`. Returns the time spent in writes of more than 50 ms.
  Duration time_lost(Place& place, Duration span) {
    Duration lost{};
    for (const WorldTime end = now() + span; now() < end && failure().empty(); pass(5ms)) {
      if (const Duration time = time_of_write(place); time > 50ms) lost += time;
    }
    return lost;
  }

  Owner lock(Place& place) {
    Owner owner = place.owners().begin(nullptr);
    std::string edits;
    value::encode(edits, {.kind = value::OperationKind::kPut, .table = "locks", .key = "lock"});
    const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                              .table = "locks",
                                              .key = "lock",
                                              .owner = owners::Owners::number_of(owner)});
    place.deliver([&](node::NodeCore& core, Instant time) {
      core.submit(time, value::encode_transaction(0, {}, 2, edits, level), kNever,
                  [](const Status&, const value::Reply*) {});
    });
    EXPECT_TRUE(pass_until([&] { return has_lock(place); }));
    return owner;
  }
};

// ---- progress ----

TEST(HalfAlive, ALeaderWhoseEntriesDoNotArriveIsReplacedInOneTerm) {
  Cluster cluster;
  Place& old = cluster.leader();
  const Term term = Script::term(old);
  cluster.narrow_from(old);
  cluster.write_large(old);
  EXPECT_LT(cluster.time_of_write(cluster.follower()) / 1ms, 650);
  EXPECT_NE(&cluster.leader(), &old);
  EXPECT_EQ(Script::term(cluster.leader()), term.next());
  EXPECT_TRUE(cluster.pass_until([&] { return names(old, old, "cannot send its writes"); }, 4s));
}

TEST(HalfAlive, ALeaderThatReceivesNoLargePacketsHandsOver) {
  for (const bool is_client_voter : {true, false}) {
    Cluster cluster(with_non_voter());
    Place& old = cluster.leader();
    Place& client = is_client_voter ? cluster.follower() : cluster.at(3);
    const Term term = Script::term(old);
    cluster.narrow_to(old);
    EXPECT_LT(cluster.time_of_write(client, 2'000'000) / 1ms, 1'000);
    cluster.time_lost(client, 3s);
    EXPECT_EQ(Script::term(cluster.leader()), term.next());
  }
}

TEST(HalfAlive, AFollowerThatSendsNoLargePacketsMovesNoLeadership) {
  for (const bool is_other_dead : {false, true}) {
    Cluster cluster;
    Place& client = cluster.follower();
    const Term term = Script::term(client);
    if (is_other_dead) cluster.follower(1).crash();
    cluster.narrow_from(client);
    cluster.write_large(client);
    cluster.pass(5s);
    EXPECT_TRUE(names(client, client, "cannot send its writes"));
    EXPECT_EQ(Script::term(cluster.leader()), term);
  }
}

TEST(HalfAlive, WritesOutlastALongReservationWhoseClientHasFrozen) {
  Cluster cluster;
  const Term term = Script::term(cluster.leader());
  cluster.follower().deliver([](node::NodeCore& core, Instant now) {
    core.reserve(now, {.id = Nonce(1),
                       .run_time = 400ms,
                       .deadline = now + 1min,
                       .done = [](const Status& granted) { EXPECT_TRUE(granted.ok()); }});
  });
  cluster.pass(100ms);
  // It lasts for ten times the run time.
  EXPECT_EQ(cluster.time_of_write(cluster.follower(1)) / 100ms, 39)
      << "the reservation has another length";
  EXPECT_EQ(Script::term(cluster.leader()), term);
}

TEST(HalfAlive, ADeafLeaderIsReplaced) {
  Cluster cluster;
  cluster.deafen(cluster.leader());
  EXPECT_LT(cluster.time_of_write(cluster.follower()) / 1ms, 600);
}

TEST(HalfAlive, ALargeValueOnSlowLinksIsProgress) {
  Cluster cluster;
  Place& leader = cluster.leader();
  const Term term = Script::term(leader);
  for (const Place* to : cluster.but(leader)) {
    cluster.network().limit(leader.number(), to->number(), 1'000);
    cluster.network().limit(to->number(), leader.number(), 1'000);
  }
  EXPECT_GT(cluster.time_of_write(cluster.follower(), 1'000'000), 2s);
  EXPECT_GT(cluster.time_of_write(leader, 2'000'000), 2s);
  EXPECT_EQ(Script::term(cluster.leader()), term);
}

void limit_from(Cluster& cluster, const Place& leader) {
  for (const Place* to : cluster.but(leader)) {
    cluster.network().limit(leader.number(), to->number(), 1'000);
  }
}

TEST(HalfAlive, AnEntryThatKeepsArrivingPreventsElectionsAndRenewsNoLease) {
  // In the second case, only one follower gets the entry, and must refuse the other's pre-votes.
  for (const bool reaches_both : {true, false}) {
    Cluster cluster;
    Place& leader = cluster.leader();
    Place& follower = cluster.follower();
    const Term term = Script::term(leader);
    limit_from(cluster, leader);
    if (!reaches_both) cluster.cut(leader, cluster.follower(1));
    const auto result = cluster.write(leader, "large", std::string(2'000'000, 'x'));
    cluster.pass(50ms);
    cluster.lose([&](size_t from, size_t, const node::Frame& frame) {
      return from == leader.number() && node::lane_of(frame.message) == Lane::kControl;
    });
    cluster.pass(1'500ms);
    ASSERT_EQ(Script::term(follower), term) << "the entry did not prevent an election";
    ASSERT_TRUE(leader.core().replica()->is_leader()) << "the leader stepped down";
    EXPECT_FALSE(Script::has_lease(follower));
    cluster.lose(nullptr);
    ASSERT_TRUE(cluster.pass_until([&] { return result->has_value(); }));
    EXPECT_TRUE((*result)->ok());
    EXPECT_EQ(Script::term(follower), term);
  }
}

// One write over links of 125 kB/s, which is far below what the timeouts assume.
class SlowTransfer {
 public:
  static constexpr uint64_t kBytesPerMs = 125;

  SlowTransfer(Cluster& cluster, Place& sender, size_t bytes)
      : cluster_(cluster), sender_(sender), bytes_(bytes) {
    // A simulated link is reported as new when its first frame has arrived, which repeats that.
    cluster.time_of_write(sender);
    began_ = cluster.now();
    for (const Place* to : cluster.but(sender)) {
      cluster.network().limit(sender.number(), to->number(), kBytesPerMs);
    }
    cluster.network().set_observer([this](const SharedBytes& frame) {
      if (frame.size() >= bytes_) ++copies_;
    });
    cluster.write(sender, "large", std::string(bytes, 'x'));
    cluster.pass(5ms);
  }
  ~SlowTransfer() { cluster_.network().set_observer(nullptr); }

  // `copies`: one for each link that the value must cross.
  void expect_one_pause(size_t copies) {
    cluster_.time_of_write(sender_);
    EXPECT_LT((cluster_.now() - began_) / 1ms, bytes_ / kBytesPerMs + 300);
    cluster_.pass(1s);
    EXPECT_EQ(copies_, copies) << "the value was repeated";
  }

 private:
  Cluster& cluster_;
  Place& sender_;
  const size_t bytes_;
  WorldTime began_{};
  size_t copies_ = 0;
};

TEST(SlowLinks, AnEntryOfAnySizeCrossesOnce) {
  for (const size_t bytes : {20'000U, 60'000U, 200'000U, 1'000'000U}) {
    SCOPED_TRACE(bytes);
    Cluster cluster;
    SlowTransfer(cluster, cluster.leader(), bytes).expect_one_pause(2);
  }
}

TEST(SlowLinks, AnEntryCrossesAProxyOnce) {
  Cluster cluster;
  cluster.network().hide_backlogs();
  SlowTransfer(cluster, cluster.leader(), 500'000).expect_one_pause(2);
}

TEST(SlowLinks, AFollowersWriteCrossesOnce) {
  Cluster cluster;
  SlowTransfer(cluster, cluster.follower(), 500'000).expect_one_pause(3);
}

TEST(SlowLinks, ANewControlLinkRepeatsNothing) {
  for (const bool is_from_leader : {true, false}) {
    Cluster cluster;
    Place& sender = is_from_leader ? cluster.leader() : cluster.follower();
    SlowTransfer transfer(cluster, sender, 500'000);
    cluster.pass(1s);
    for (const Place* to : cluster.but(sender)) {
      sender.deliver([to](node::NodeCore& core, Instant now) {
        core.link_up(now, to->address(), Lane::kControl);
      });
    }
    transfer.expect_one_pause(is_from_leader ? 2 : 3);
  }
}

TEST(SlowLinks, ALeaderThatWasSilentSendsOnlyWhatItWithheld) {
  Cluster cluster;
  Place& leader = cluster.leader();
  SlowTransfer transfer(cluster, leader, 500'000);
  cluster.pass(1s);
  cluster.lose([&](size_t, size_t, const node::Frame& frame) {
    return std::holds_alternative<node::ProgressAnswer>(frame.message);
  });
  cluster.pass(350ms);
  const auto withheld = cluster.write(leader, "small", "v");
  cluster.pass(10ms);
  cluster.lose(nullptr);
  transfer.expect_one_pause(2);
  EXPECT_TRUE(withheld->has_value() && (*withheld)->ok());
}

TEST(SlowLinks, AnEntryThatTheReceiverDropsIsSentAgain) {
  Cluster cluster;
  Place& leader = cluster.leader();
  for (const Place* to : cluster.but(leader)) {
    cluster.network().limit(leader.number(), to->number(), SlowTransfer::kBytesPerMs);
  }
  Place& follower = cluster.follower();
  cluster.keep([&](size_t, size_t to, const node::Frame& frame) {
    return to == follower.number() && node::lane_of(frame.message) == Lane::kLog;
  });
  EXPECT_TRUE(cluster.written(leader, "large", std::string(200'000, 'x')));
  EXPECT_TRUE(cluster.pass_until([&] { return Script::value(follower, "large").has_value(); }, 3s));
}

TEST(HalfAlive, OtherMessagesOnTheLogLanePreventNoElection) {
  Cluster cluster;
  Place& leader = cluster.leader();
  Place& follower = cluster.follower();
  const Term term = Script::term(leader);
  const ClusterId id = leader.core().cluster();
  cluster.lose([&](size_t from, size_t, const node::Frame& frame) {
    return from == leader.number() && !std::holds_alternative<node::KeyTouches>(frame.message);
  });
  for (int step = 0; step < 30; ++step) {
    for (const Place* to : cluster.but(leader)) {
      cluster.network().send(leader.number(), leader.id(), to->address(), Lane::kLog,
                             node::encode_frame({id, leader.id(), to->id()}, node::KeyTouches{}));
    }
    cluster.pass(10ms);
  }
  EXPECT_GT(Script::term(follower), term) << "other messages delayed the election";
}

TEST(HalfAlive, AFollowerPromptsTcpToResendAWriteThatHasNoAnswer) {
  Cluster cluster;
  Place& follower = cluster.follower();
  bool loses_records = false;
  int prompts = 0;
  cluster.lose([&](size_t, size_t, const node::Frame& frame) {
    prompts += std::holds_alternative<node::KeyTouches>(frame.message) ? 1 : 0;
    return loses_records && std::holds_alternative<node::RecordForward>(frame.message);
  });
  cluster.time_lost(follower, 1s);
  EXPECT_EQ(prompts, 0);
  loses_records = true;
  cluster.write(follower, "k", "v");
  cluster.pass(110ms);
  EXPECT_GT(prompts, 0);
}

TEST(HalfAlive, APauseOfTheOnlyLivingFollowerCausesNoElection) {
  Cluster cluster;
  Place& leader = cluster.leader();
  const Term term = Script::term(leader);
  cluster.follower(1).crash();
  cluster.pass(1s);
  cluster.follower().pause(400ms);
  cluster.pass(300ms);
  const Duration time = cluster.time_of_write(leader);
  EXPECT_TRUE(Script::term(leader) == term && time < 150ms) << "the pause caused an election";
}

TEST(HalfAlive, AVoterWithoutEntriesIsNamedAndLosesItsVoteAndThenItsMembership) {
  Swarm swarm = defaults(3, 1);
  swarm.evict_after = 6s;
  Cluster cluster(swarm);
  Place& leader = cluster.leader();
  Place& victim = cluster.follower();
  cluster.narrow_to(victim);
  cluster.write_large(leader);
  cluster.time_lost(leader, 1s);
  for (const Place* at : cluster.but(victim)) EXPECT_TRUE(names(*at, victim, "receives no log"));
  EXPECT_NE(status(victim).state, NodeState::kOk);
  cluster.time_lost(leader, 2'500ms);
  EXPECT_FALSE(is_voter(leader, victim));
  cluster.follower(1).crash();
  EXPECT_LT(cluster.time_of_write(leader), 300ms);
  EXPECT_TRUE(cluster.pass_until([&] { return status(leader).members == 3; }, 3s));
}

TEST(HalfAlive, ADeafVoterThatRepeatsAWriteLosesItsVoteAndItsLock) {
  const Swarm swarm = defaults(3, 1);
  Cluster cluster(swarm);
  Place& leader = cluster.leader();
  Place& victim = cluster.follower();
  const Owner owner = cluster.lock(victim);
  cluster.deafen(victim);
  cluster.write(victim, "k", "v");
  const WorldTime began = cluster.now();
  EXPECT_TRUE(cluster.pass_until([&] { return !is_voter(leader, victim); }, 3'300ms));
  EXPECT_TRUE(cluster.pass_until([&] { return !has_lock(leader); }));
  EXPECT_LT(cluster.now() - began, swarm.parameters.owner_timeout + 1s);
  EXPECT_FALSE(owner.holds());
}

// With a long lease, the owner's read barriers succeed long after its node's last progress.
TEST(HalfAlive, TheLockOfAStalledMemberEndsOnlyAfterItsOwnerIsTold) {
  Cluster cluster(Script::swarm());
  Place& leader = cluster.leader();
  const Owner owner = cluster.lock(cluster.follower());
  cluster.narrow_to(cluster.follower());
  cluster.write_large(leader);
  EXPECT_TRUE(cluster.pass_until([&] { return !has_lock(leader); }));
  EXPECT_FALSE(owner.holds()) << "the owner believes that it has the lock";
}

TEST(HalfAlive, AnEarlierSilenceDoesNotShortenTheOwnerTimeout) {
  Cluster cluster;
  Place& next = cluster.follower();
  Place& member = cluster.follower(1);
  const Owner owner = cluster.lock(member);
  member.pause(400ms);
  cluster.pass(4s);
  cluster.isolate(member);
  next.deliver([&](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kTransfer, next.name(), now + 1s, [](const Status&) {});
  });
  EXPECT_TRUE(cluster.pass_until([&] { return !has_lock(next); }));
  EXPECT_FALSE(owner.holds()) << "the owner believes that it has the lock";
}

TEST(HalfAlive, AValueThatIsLostBehindARelayIsSentAgainAtOnce) {
  for (const bool is_from_leader : {true, false}) {
    Cluster cluster;
    Place& leader = cluster.leader();
    Place& far = cluster.follower();
    const size_t relay = cluster.follower(1).number();
    cluster.cut(leader, far);
    cluster.time_lost(far, 3s);
    ASSERT_EQ(&cluster.leader(), &leader);
    const size_t to = (is_from_leader ? far : leader).number();
    const uint64_t revision = status(far).revision;
    cluster.network().narrow(relay, to, 1 << 20);
    cluster.write(is_from_leader ? leader : far, "large", std::string(2 << 20, 'x'));
    cluster.pass(20ms);
    cluster.network().mend(relay, to);
    EXPECT_TRUE(cluster.pass_until([&] { return status(far).revision > revision; }, 450ms));
  }
}

// ---- delay ----

TEST(HalfAlive, AThrottledMemberLosesItsLeaseUntilItKeepsUp) {
  Cluster cluster(with_non_voter());
  Place& leader = cluster.leader();
  Place& slow = cluster.at(3);
  slow.throttle(90ms, 10ms, 100);
  cluster.time_lost(leader, 1s);
  EXPECT_TRUE(names(cluster.follower(), slow, "has slowed writes"));
  EXPECT_EQ(cluster.time_lost(leader, 9s) / 1ms, 0);
  EXPECT_TRUE(cluster.pass_until([&] { return Script::has_lease(slow); }, 2s));
  EXPECT_TRUE(status(leader).impairments.empty());
}

TEST(HalfAlive, AVoterWithoutALeaseIsNamed) {
  Cluster cluster;
  cluster.follower().throttle(90ms, 10ms, 100);
  cluster.time_lost(cluster.leader(), 6s);
  EXPECT_TRUE(names(cluster.leader(), cluster.follower(), "has no read lease"));
}

TEST(HalfAlive, ShortPausesCostNoLease) {
  Cluster cluster;
  cluster.follower().throttle(40ms, 10ms, 100);
  cluster.leader().throttle(30ms, 13ms, 100);
  const Term term = Script::term(cluster.leader());
  for (int i = 0; i < 20; ++i) {
    cluster.time_lost(cluster.follower(1), 200ms);
    EXPECT_TRUE(status(cluster.leader()).impairments.empty());
  }
  EXPECT_EQ(Script::term(cluster.leader()), term);
}

TEST(HalfAlive, TheLeadersOwnPauseIsNobodysDelay) {
  Cluster cluster;
  Place& leader = cluster.leader();
  Place& last = cluster.follower();
  last.pause(165ms);
  cluster.write(leader, "k", "v");
  cluster.pass(3ms);
  leader.pause(160ms);
  cluster.follower(1).pause(160ms);
  cluster.pass(600ms);
  EXPECT_TRUE(Script::has_lease(last)) << "the follower lost its lease";
}

TEST(HalfAlive, AStarvedLeaderHandsOver) {
  for (const Duration stopped : {90ms, 180ms, 400ms}) {
    Cluster cluster;
    Place& old = cluster.leader();
    Place& client = cluster.follower();
    old.throttle(stopped, 10ms, 100);
    cluster.time_lost(client, 5s);
    EXPECT_NE(&cluster.leader(), &old);
    EXPECT_EQ(cluster.time_lost(client, 4s) / 1ms, 0) << stopped / 1ms;
  }
}

TEST(HalfAlive, LeadershipStaysWhenAllAreStarved) {
  Cluster cluster;
  Place& leader = cluster.leader();
  const Term term = Script::term(leader);
  for (size_t i = 0; i < 3; ++i) cluster.at(i).throttle(90ms, 10ms, 100);
  cluster.time_lost(leader, 9s);
  EXPECT_EQ(Script::term(cluster.leader()), term);
  EXPECT_TRUE(names(cluster.follower(), leader, "is starved"));
}

TEST(HalfAlive, AStalledMemberLosesItsLeaseWhenAllAreStarved) {
  Cluster cluster;
  for (size_t i = 0; i < 3; ++i) cluster.at(i).throttle(90ms, 10ms, 100);
  cluster.narrow_to(cluster.follower());
  cluster.write_large(cluster.leader());
  EXPECT_LT(cluster.time_of_write(cluster.leader()) / 1ms, 1'000);
}

TEST(HalfAlive, TheBackoffOutlastsRestartsAndElections) {
  Cluster cluster(with_non_voter());
  Place& client = cluster.at(0);
  Place& crasher = cluster.at(3);
  int pauses = 0;
  for (int round = 0; round < 10; ++round) {
    crasher.crash();
    if (cluster.time_lost(client, 300ms) > 0ms) ++pauses;
    crasher.start();
    ASSERT_TRUE(cluster.pass_until([&] { return status(crasher).state == NodeState::kOk; }));
    cluster.leader().deliver([](node::NodeCore& core, Instant now) {
      core.operate(now, node::AdminKind::kTransfer, "", now + 1s, [](const Status&) {});
    });
    cluster.pass(200ms);
  }
  EXPECT_LE(pauses, 2);
}

Swarm with_short_logs(Swarm swarm) {
  for (node::CoreLimits& limits : swarm.limits) {
    limits.log_bytes = 256 << 10;
    limits.transfer_log_bytes = 1 << 20;
    limits.state_piece_bytes = 4 << 10;
  }
  return swarm;
}

TEST(HalfAlive, WritesAreSlowedOnlyForAJoinerThatRestoresAVoter) {
  for (const bool is_needed : {false, true}) {
    Swarm swarm = with_short_logs(defaults(3, 1));
    swarm.parameters.voters_max = 5;
    Cluster cluster(swarm, 1);
    Place& leader = cluster.leader();
    Place& joiner = cluster.at(3);
    for (int i = 0; i < 100; ++i) cluster.write(leader, std::to_string(i), std::string(4'000, 'x'));
    for (size_t from = 0; from < 3; ++from) cluster.network().limit(from, 3, 200);
    if (is_needed) cluster.follower().crash();
    cluster.pass(1s);
    joiner.start();
    bool was_named = false;
    bool was_told = false;
    for (const WorldTime end = cluster.now() + 3s; cluster.now() < end;) {
      ASSERT_LT(cluster.time_of_write(leader, 3'000), 300ms);
      was_named |= names(leader, joiner, "catches up");
      was_told |= status(joiner).waiting_for.find("slower than the writes") != std::string::npos;
    }
    EXPECT_TRUE(was_named);
    EXPECT_EQ(was_told, !is_needed);
    EXPECT_TRUE(cluster.pass_until([&] { return Script::has_lease(joiner); }));
  }
}

TEST(HalfAlive, ACopyOnASlowLinkAsksForFewerWritesAndThenCatchesUp) {
  Swarm swarm = with_short_logs(defaults(3, 1));
  swarm.shards = {{.name = "a"}, {.name = "b", .first_place = 3, .nodes = 1}};
  Cluster cluster(swarm, 1);
  Place& leader = cluster.leader();
  const auto report = [&] { return leader.core().shard_report(leader.clock().now()); };
  for (int i = 0; i < 100; ++i) cluster.write(leader, std::to_string(i), std::string(4'000, 'x'));
  ASSERT_TRUE(cluster.pass_until([&] { return report().listened >= kShardListenTime; }));
  ShardRequest init{.kind = ShardRequest::Kind::kInit, .name = "a"};
  init.cluster = report().cluster;
  leader.deliver([&](node::NodeCore& core, Instant now) {
    core.shard_admin(now, init, kNever, [](const Status&) {});
  });
  ASSERT_TRUE(cluster.pass_until([&] { return report().table.self.has_value(); }));
  for (size_t from = 0; from < 3; ++from) cluster.network().limit(from, 3, 200);
  cluster.at(3).start();
  const auto waits_for = [&] {
    const std::vector<ShardCopy> copies = report().copies;
    return copies.empty() ? "no copy" : copies.front().waits_for;
  };
  for (const WorldTime end = cluster.now() + 3s; !waits_for().starts_with("fewer writes");) {
    ASSERT_LT(cluster.now(), end) << waits_for();
    ASSERT_TRUE(cluster.written(leader, "0", std::string(3'000, 'x')));
  }
  EXPECT_TRUE(cluster.pass_until([&] { return waits_for().empty(); })) << waits_for();
}

// ---- pairs ----

TEST(HalfAlive, FiveVotersServeAtFullSpeedBesideAnyTwoFaults) {
  using Fault = void (*)(Cluster&, Place&);
  const std::map<std::string, Fault> faults = {
      {"sends little", [](Cluster& cluster, Place& place) { cluster.narrow_from(place); }},
      {"receives little", [](Cluster& cluster, Place& place) { cluster.narrow_to(place); }},
      {"deaf", [](Cluster& cluster, Place& place) { cluster.deafen(place); }},
      {"throttled", [](Cluster&, Place& place) { place.throttle(90ms, 10ms, 200); }},
      {"dead", [](Cluster&, Place& place) { place.crash(); }}};
  for (const bool hits_leader : {true, false}) {
    for (const auto& [first_name, first] : faults) {
      for (const auto& [second_name, second] : faults) {
        if (!hits_leader && second_name < first_name) continue;
        SCOPED_TRACE(::testing::Message()
                     << hits_leader << " " << first_name << ", " << second_name);
        Cluster cluster(defaults(5));
        Place& client = cluster.follower(3);
        Place& successor = cluster.follower();
        Place& victim = hits_leader ? cluster.leader() : cluster.follower(1);
        first(cluster, victim);
        second(cluster, successor);
        cluster.write_large(client);
        EXPECT_LT(cluster.time_of_write(client) / 1ms, 1'800);
        cluster.time_lost(client, 5s);
        EXPECT_EQ(cluster.time_lost(client, 1s) / 1ms, 0);
      }
    }
  }
}

}  // namespace
}  // namespace ram::sim::half_alive
