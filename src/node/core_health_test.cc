// The events and the health that each node reports as members fail and return.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/report/event_watch.h"
#include "node/report/verdict.h"
#include "node/testing/test_village.h"

namespace ram::node {
namespace {

// A cluster with a listener at each node, as Node::listen has.
class ObservedCluster {
 public:
  using Events = std::vector<std::string>;

  explicit ObservedCluster(size_t size) : village(size), watches_(size), events_(size) {}

  // Looks every millisecond, so that no short-lived false event escapes.
  void run(Duration time) {
    for (const Instant end = village.now() + time; village.now() < end;) {
      const Instant pass = village.now();
      village.run(1ms);
      for (size_t at = 0; at < watches_.size(); ++at) {
        if (!village.lives(at)) continue;
        for (const Event& event : watches_[at].look(village.core(at).status(pass),
                                                    village.core(at).reporter().members(pass))) {
          events_[at].push_back(std::string(event_name(event.kind)) + " " + event.member);
        }
      }
    }
  }
  // Runs until the cluster has formed, forgets the events so far, and returns the leader.
  size_t settle() {
    run(700ms);
    EXPECT_TRUE(village.all_ok());
    for (Events& events : events_) events.clear();
    return village.leader();
  }
  // Since the last call.
  Events take(size_t at) { return std::exchange(events_[at], {}); }
  // Without `stale` and `current`: a node that votes and hears the winner at once has neither.
  Events take_about_cluster(size_t at) {
    Events events = take(at);
    std::erase(events, event("stale", at));
    std::erase(events, event("current", at));
    return events;
  }
  NodeStatus status(size_t at) { return village.core(at).status(village.now()); }
  static std::string event(const std::string& kind, size_t member) {
    return kind + " n" + std::to_string(member);
  }

  Village village;

 private:
  std::vector<EventWatch> watches_;
  std::vector<Events> events_;
};

using Events = ObservedCluster::Events;
constexpr auto named_event = ObservedCluster::event;

TEST(CoreHealth, AStartReportsNobodyLost) {
  ObservedCluster cluster(3);
  cluster.run(1s);
  for (size_t at = 0; at < 3; ++at) {
    EXPECT_EQ(cluster.take(at), (Events{"member-joined n0", "member-joined n1", "member-joined n2",
                                        named_event("leader-changed", cluster.village.leader()),
                                        named_event("current", at)}));
    EXPECT_TRUE(cluster.status(at).unreachable_voters.empty());
  }
}

TEST(CoreHealth, AFailoverReportsOnlyTheOldLeaderLostAndNeverFound) {
  for (const size_t size : {3U, 5U, 7U}) {  // two of seven are standbys
    ObservedCluster cluster(size);
    const size_t dead = cluster.settle();
    cluster.village.kill(dead);
    cluster.run(550ms);
    const Events unreachable{"n" + std::to_string(dead)};
    for (size_t at = 0; at < size; ++at) {
      if (at == dead) continue;
      EXPECT_EQ(cluster.status(at).unreachable_voters, unreachable);
    }
    cluster.run(1s);  // a standby takes over the vote, if there is one
    for (size_t at = 0; at < size; ++at) {
      if (at == dead) continue;
      EXPECT_EQ(cluster.take_about_cluster(at),
                (Events{named_event("member-lost", dead),
                        named_event("leader-changed", cluster.village.leader())}))
          << at << " of " << size;
      EXPECT_EQ(cluster.status(at).unreachable_voters, size == 7 ? Events{} : unreachable);
    }
  }
}

TEST(CoreHealth, AllNodesReportAFollowerLostAndFoundOnce) {
  ObservedCluster cluster(3);
  const size_t leader = cluster.settle();
  const size_t away = (leader + 1) % 3;
  const size_t other = (leader + 2) % 3;
  cluster.village.cut_off(away, true);
  cluster.run(1s);
  EXPECT_EQ(cluster.status(other).unreachable_voters.size(), 1U);
  cluster.village.cut_off(away, false);
  cluster.run(1s);
  for (const size_t at : {leader, other}) {
    EXPECT_EQ(cluster.take(at),
              (Events{named_event("member-lost", away), named_event("member-found", away)}));
  }
  for (size_t at = 0; at < 3; ++at) EXPECT_TRUE(cluster.status(at).unreachable_voters.empty());
}

TEST(CoreHealth, AMemberThatCannotReceiveStaysLost) {
  ObservedCluster cluster(3);
  const size_t leader = cluster.settle();
  const size_t deaf = (leader + 1) % 3;
  const size_t other = (leader + 2) % 3;
  cluster.village.cut_one_way(leader, deaf);
  cluster.village.cut_one_way(other, deaf);
  cluster.run(2s);
  for (const size_t at : {leader, other}) {
    EXPECT_EQ(cluster.take(at), Events{named_event("member-lost", deaf)});
  }
}

TEST(CoreHealth, AVoterThatCannotReceiveLosesItsVoteAndCanBeEvicted) {
  ObservedCluster cluster(4);
  const size_t leader = cluster.settle();
  const size_t deaf = (leader + 1) % 4;
  for (size_t at = 0; at < 4; ++at) {
    if (at != deaf) cluster.village.cut_one_way(at, deaf);
  }
  cluster.run(2s);
  EXPECT_EQ(cluster.status(leader).voters, 3U);
  std::optional<Status> evicted;
  const Instant now = cluster.village.now();
  cluster.village.core(leader).operate(now, AdminKind::kEvict, "n" + std::to_string(deaf), now + 1s,
                                       [&](const Status& status) { evicted = status; });
  ASSERT_TRUE(cluster.village.until([&] { return evicted.has_value(); }));
  EXPECT_TRUE(evicted->ok()) << evicted->message();
  EXPECT_EQ(cluster.status(leader).members, 3U);
}

TEST(CoreHealth, ADeadMemberStaysLostWhenLeadershipMoves) {
  ObservedCluster cluster(5);
  const size_t leader = cluster.settle();
  const size_t dead = (leader + 1) % 5;
  const size_t next = (leader + 2) % 5;
  cluster.village.kill(dead);
  cluster.run(300ms);
  const Instant now = cluster.village.now();
  cluster.village.core(leader).operate(now, AdminKind::kTransfer, "n" + std::to_string(next),
                                       now + 1s, [](const Status&) {});
  cluster.run(1s);
  for (size_t at = 0; at < 5; ++at) {
    if (at == dead) continue;
    EXPECT_EQ(cluster.take_about_cluster(at),
              (Events{named_event("member-lost", dead), named_event("leader-changed", next)}));
  }
}

TEST(CoreHealth, SurvivorsWithoutAQuorumReportEachDeathOnceAndNeverEachOther) {
  for (const size_t first_dead : {0U, 1U}) {  // the leader dies, or survives
    ObservedCluster cluster(5);
    const size_t leader = cluster.settle();
    Events lost;
    for (size_t i = 0; i < 3; ++i) {
      const size_t dead = (leader + first_dead + i) % 5;
      cluster.village.kill(dead);
      lost.push_back(named_event("member-lost", dead));
    }
    cluster.run(3s);
    for (size_t at = 0; at < 5; ++at) {
      if (!cluster.village.lives(at)) continue;
      Events events = cluster.take(at);
      EXPECT_EQ(std::erase(events, named_event("stale", at)), 1U);
      ASSERT_FALSE(events.empty());
      EXPECT_EQ(events.back(), named_event("quorum-lost", at));
      events.pop_back();
      EXPECT_THAT(events, testing::UnorderedElementsAreArray(lost)) << at;
    }
  }
}

TEST(CoreHealth, OnlyTheTimeInWhichANodeRunsCountsTowardsALostQuorum) {
  // The second node is so starved that every gap between its passes is a pause.
  for (const Duration gap : {1ms, 200ms}) {
    ObservedCluster cluster(3);
    NodeCore& follower = cluster.village.core((cluster.settle() + 1) % 3);
    Instant now = cluster.village.now() + 10s;
    const auto has_lost_quorum = [&] { return follower.status(now).state == NodeState::kNoQuorum; };
    EXPECT_FALSE(has_lost_quorum());
    follower.turn(now);
    EXPECT_FALSE(has_lost_quorum());
    for (int pass = 0; pass < 400; ++pass) follower.turn(now += gap);
    EXPECT_TRUE(has_lost_quorum());
  }
}

TEST(CoreHealth, AnUnreachableStandbyIsReportedButDegradesNothing) {
  ObservedCluster cluster(6);
  cluster.settle();
  size_t standby = 0;
  while (cluster.status(standby).role != NodeRole::kStandby) ++standby;
  cluster.village.kill(standby);
  cluster.run(300ms);
  const size_t asked = (standby + 1) % 6;
  EXPECT_EQ(cluster.take(asked), Events{named_event("member-lost", standby)});
  EXPECT_TRUE(cluster.status(asked).unreachable_voters.empty());
}

// After a restart, the table of a shard may be in the part of the log that is not applied yet.
TEST(CoreHealth, OnlyACurrentNodeReportsThatItsShardHasLostItsData) {
  const auto health_in = [](NodeState state) {
    NodeStatus status;
    status.state = state;
    status.role = NodeRole::kFollower;
    judge(status, std::vector<Finding>{{HealthCode::kShardUnserved, "in doubt", "repair it"}});
    return status.health;
  };
  EXPECT_EQ(health_in(NodeState::kJoining), Health::kDegraded);
  EXPECT_EQ(health_in(NodeState::kOk), Health::kDown);
}

// What each node says about members with these limits, in MiB. 0: no limit. The last `non_voting`
// members do not vote.
std::string note_on_limits(const std::vector<size_t>& limits, size_t non_voting = 0) {
  Village village(limits.size());
  village.configure([&](size_t at, CoreOptions& options) {
    options.memory_bytes_max = limits[at] == 0 ? SIZE_MAX : limits[at] << 20U;
    options.non_voting = at + non_voting >= limits.size();
  });
  for (size_t at = 0; at < limits.size(); ++at) village.kill(at);
  village.run(5ms);
  for (size_t at = 0; at < limits.size(); ++at) village.start(at);
  village.run(1s);
  EXPECT_TRUE(village.all_ok());
  std::set<std::string> notes;
  for (size_t at = 0; at < limits.size(); ++at) {
    const NodeStatus status = village.core(at).status(village.now());
    EXPECT_EQ(status.health, Health::kOk);
    const auto found =
        std::ranges::find(status.reasons, HealthCode::kOptionsDiffer, &HealthReason::code);
    notes.insert(found == status.reasons.end() ? ""
                                               : found->text.substr(0, found->text.find(" with ")));
  }
  EXPECT_EQ(notes.size(), 1);
  return *notes.begin();
}

TEST(CoreHealth, AMemoryLimitBelowThatOfMostOthersIsNoted) {
  const std::string low =
      "the memory limit of n1, 12 MiB, applies to the whole cluster, although most other members "
      "have ";
  EXPECT_EQ(note_on_limits({120, 12, 200}), low + "120 MiB or more; restart n1");
  EXPECT_EQ(note_on_limits({120, 12}), low + "120 MiB or more; restart n1");
  EXPECT_EQ(note_on_limits({0, 12, 0}), low + "no limit; restart n1");
  EXPECT_EQ(note_on_limits({120, 12}, /*non_voting=*/1), low + "120 MiB or more; restart n1");
  EXPECT_EQ(note_on_limits({120, 12, 13, 120, 120}), low + "120 MiB or more; restart n1, n2");
}

TEST(CoreHealth, HarmlessDifferencesOfMemoryLimitsAreNotNoted) {
  EXPECT_EQ(note_on_limits({12}), "");
  EXPECT_EQ(note_on_limits({0, 0, 0}), "");
  EXPECT_EQ(note_on_limits({12, 120, 12}), "");
  EXPECT_EQ(note_on_limits({700, 680, 701}), "");
  EXPECT_EQ(note_on_limits({12, 0, 0}, /*non_voting=*/2), "");
}

}  // namespace
}  // namespace ram::node
