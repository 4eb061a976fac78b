// Clusters that are given up, and go on elsewhere.
#include <gtest/gtest.h>

#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {

using namespace std::chrono_literals;

NodeState state(const Place& place) {
  return place.core().status(place.clock().now()).state;
}

// The operator lies: the others are not dead, and the node is cut off. What it founds then takes
// none of the others in.
bool heir_of_the_living(Script& s) {
  if (!s.found()) return false;
  Place& liar = s.other(0, {&s.leader()});
  const ClusterId lost = liar.core().cluster();
  s.isolate(liar);
  if (!s.pass_until([&] { return state(liar) == NodeState::kNoQuorum; })) return false;
  const auto done = s.recover(liar, true);
  if (!s.pass_until([&] { return done->has_value(); }) || !(*done)->ok()) return false;
  s.rejoin(liar);
  s.pass(20s);
  for (const Place* place : s.but(liar)) {
    s.expect(place->core().cluster() == lost, place->name() + " gave a cluster with a quorum up");
  }
  s.expect(liar.core().cluster() != lost, "who went on alone went back");
  return s.written(s.other(0, {&liar}), "key", "value");
}
TEST(Recovery, WhoHasAQuorumJoinsNoHeir) {
  expect_well(heir_of_the_living);
}

// Of two survivors one lacks the last write.
bool worse_survivor(Script& s) {
  if (!s.found()) return false;
  Place& leader = s.leader();
  Place& better = s.other(0, {&leader});
  Place& worse = s.other(1, {&leader});
  s.isolate(worse);
  if (!s.written(leader, "key", "value")) return false;
  for (const Place* place : s.but(worse)) {
    if (place != &better) s.at(place->number()).crash();
  }
  s.rejoin(worse);
  if (!s.pass_until([&] {
        return state(better) == NodeState::kNoQuorum && state(worse) == NodeState::kNoQuorum;
      })) {
    return false;
  }
  if (worse.core().replica()->last() >= better.core().replica()->last()) return false;
  const ClusterId lost = better.core().cluster();
  const auto first = s.recover(worse, true);
  if (!s.pass_until([&] { return first->has_value(); })) return false;
  s.expect((*first)->ok(), "one request at the worse survivor was not enough");
  s.expect(better.core().cluster() != lost, "the worse of two survivors goes on");
  return s.pass_until([&] {
    return worse.lives() && state(worse) == NodeState::kOk &&
           worse.core().cluster() == better.core().cluster();
  });
}
TEST(Recovery, TheBetterSurvivorGoesOnAndTheOtherJoinsIt) {
  expect_well(worse_survivor, Script::swarm(5));
}

TEST(Recovery, OnlyOneOfTwoSimultaneousRequestsStartsACluster) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    s.pass(1s);
    for (const size_t dead : {2U, 3U, 4U}) s.at(dead).crash();
    s.pass(4s);
    const auto first = s.recover(s.at(0), /*others_are_dead=*/true);
    const auto second = s.recover(s.at(1), /*others_are_dead=*/true);
    if (!s.pass_until([&] { return first->has_value() && second->has_value(); })) return false;
    const auto serves = [](const Place& place) {
      return place.lives() && state(place) == NodeState::kOk;
    };
    if (!s.pass_until([&] { return serves(s.at(0)) && serves(s.at(1)); })) return false;
    s.expect(s.at(0).core().cluster() == s.at(1).core().cluster(), "two clusters serve");
    return true;
  };
  expect_well(play, Script::swarm(5));
}

bool recovers_alone(Script& s, Place& survivor) {
  for (const Place* place : s.but(survivor)) s.at(place->number()).crash();
  s.pass(4s);
  const auto done = s.recover(survivor, /*others_are_dead=*/true);
  return s.pass_until([&] { return done->has_value(); }) && done->value_or(Status()).ok();
}

TEST(Recovery, KeepsAnAcknowledgedWriteThatTheSurvivorHasNotApplied) {
  expect_well([](Script& s) {
    if (!s.found()) return false;
    Place& survivor = s.other(0, {&s.leader()});
    s.lose([known = s.leader().core().applied()](size_t, size_t, const node::Frame& frame) {
      const node::LeaderNews* news = leader_news(frame);
      return news != nullptr && news->stable > known;
    });
    if (!s.written(s.leader(), "key", "value") || !recovers_alone(s, survivor)) return false;
    s.expect(survivor.slot().current().find_table("script") != nullptr, "the write is lost");
    return true;
  });
}

TEST(Recovery, ContinuesFromAJoinerThatHasASnapshot) {
  const Play play = [](Script& s) {
    if (!s.found(3)) return false;
    Place& joiner = s.at(3);
    joiner.start();
    if (!s.pass_until([&] { return joiner.core().replica() != nullptr; })) return false;
    s.expect(recovers_alone(s, joiner), "the only copy of the data is refused");
    return s.written(joiner, "key", "value");
  };
  expect_well(play, Script::swarm(3, 1));
}

}  // namespace
}  // namespace ram::sim
