// States in which a node is not visited (NodeCore::can_send_only). Random runs do not check these
// conditions, because a visit would harm no data there.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "ram/reservation.h"
#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {

using namespace std::chrono_literals;

// Waits until no pass is due at `place`, since that alone would rule out a visit.
bool allows_visit(Script& s, const Place& place) {
  const auto rests = [&] {
    return place.lives() && place.clock().now() < place.core().next_deadline();
  };
  s.expect(s.pass_until(rests, 10ms), "the node does not rest");
  return place.lives() && place.core().can_send_only(place.clock().now());
}

// Returns a follower that allows a visit, or null.
Place* visitable_follower(Script& s) {
  if (!s.found() || !s.settle()) return nullptr;
  Place& follower = s.other(0, {&s.leader()});
  s.expect(allows_visit(s, follower), "a resting follower allows no visit");
  return &follower;
}

bool visit_without_a_quorum(Script& s) {
  Place* const follower = visitable_follower(s);
  if (follower == nullptr) return false;
  s.isolate(*follower);
  if (!s.pass_until([&] { return follower->core().node().no_quorum(follower->clock().now()); })) {
    return false;
  }
  s.expect(!allows_visit(s, *follower), "a node without a quorum allows a visit");
  return true;
}

TEST(Visits, NoneAtANodeThatRefusesWrites) {
  expect_well(visit_without_a_quorum);
}

bool visit_at_a_sole_voter(Script& s) {
  if (!s.found() || !s.settle()) return false;
  const Place& voter = s.leader();
  s.expect(allows_visit(s, voter) == voter.has_disk(),
           voter.has_disk() ? "a sole voter with a disk allows no visit"
                            : "a sole voter without a disk allows a visit");
  return true;
}

TEST(Visits, AtASoleVoterOnlyIfItWaitsForItsDisk) {
  expect_well(visit_at_a_sole_voter, Script::swarm(1));
  expect_well(visit_at_a_sole_voter, Script::durable(1));
}

bool visit_while_leaving(Script& s) {
  Place* const follower = visitable_follower(s);
  if (follower == nullptr) return false;
  s.isolate(*follower);
  follower->deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
  s.expect(!allows_visit(s, *follower), "a node that leaves allows a visit");
  return true;
}

TEST(Visits, NoneAtANodeThatLeaves) {
  expect_well(visit_while_leaving);
}

bool visit_behind_unsent_writes(Script& s) {
  Place* const follower = visitable_follower(s);
  if (follower == nullptr) return false;
  s.write(*follower, "key", "in flight");
  s.expect(allows_visit(s, *follower), "a write in flight prevents a visit");
  s.write(*follower, "key", "unsent");
  s.expect(!allows_visit(s, *follower), "a node with unsent writes allows a visit");
  return true;
}

TEST(Visits, NoneWhileEarlierWritesAreUnsent) {
  Swarm swarm = Script::swarm();
  for (node::CoreLimits& limits : swarm.limits) limits.records_in_flight = 1;
  expect_well(visit_behind_unsent_writes, swarm);
}

bool visit_during_a_reservation(Script& s) {
  Place* const follower = visitable_follower(s);
  if (follower == nullptr) return false;
  const auto is_granted = std::make_shared<bool>(false);
  follower->deliver([is_granted](node::NodeCore& core, Instant now) {
    core.reserve(now, {.id = Nonce(1),
                       .conflicts = kConflictsBeforeReservation,
                       .deadline = now + 1s,
                       .done = [is_granted](const Status& status) { *is_granted = status.ok(); }});
  });
  if (!s.pass_until([&] { return *is_granted; }, 1s)) return false;
  s.expect(!allows_visit(s, *follower), "a node with a reservation allows a visit");
  follower->deliver([](node::NodeCore& core, Instant) { core.release(Nonce(1)); });
  s.expect(allows_visit(s, *follower), "a released reservation prevents a visit");
  return true;
}

TEST(Visits, NoneDuringAReservationOfTheNode) {
  expect_well(visit_during_a_reservation);
}

}  // namespace
}  // namespace ram::sim
