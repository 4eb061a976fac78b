// When the ephemeral keys of a process are removed after it has died and resumed from its disk.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "sim/plays/test_play.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim::resumed_owner_plays {
namespace {

using namespace std::chrono_literals;

Swarm patient(size_t places) {
  Swarm swarm = Script::durable(places);
  swarm.parameters.owner_timeout = 5s;
  return swarm;
}

bool has_lock(const Place& place) {
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table("locks");
  return table != nullptr && reading.find(*table, reading.store().key("lock")) != nullptr;
}

// Returns when the node takes writes again.
void crash_with_lock(Script& s, Place& place) {
  const Owner owner = place.owners().begin(nullptr);
  std::string edits;
  value::encode(edits, {.kind = value::OperationKind::kPut, .table = "locks", .key = "lock"});
  const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                            .table = "locks",
                                            .key = "lock",
                                            .owner = owners::Owners::number_of(owner)});
  place.deliver([edits, level](node::NodeCore& core, Instant now) {
    core.submit(now, value::encode_transaction(0, {}, 2, edits, level), kNever,
                [](const Status&, const value::Reply*) {});
  });
  s.expect(s.pass_until([&] { return has_lock(place); }), "the lock was not taken");
  place.crash();
  place.start();
  const auto serves = [&] {
    return place.core().replica() != nullptr && place.core().node().is_described();
  };
  s.expect(s.pass_until(serves), "the node does not resume");
}

TEST(ResumedOwners, ThoseOfASoleEmbeddedVoterEndBeforeItsFirstWrite) {
  Script s(1, patient(1));
  ASSERT_TRUE(s.found() && s.settle());
  for (int restart = 0; restart < 3; ++restart) {
    crash_with_lock(s, s.at(0));
    ASSERT_TRUE(s.written(s.at(0), "key", "value"));
    ASSERT_FALSE(has_lock(s.at(0))) << "the dead process keeps its lock";
  }
  EXPECT_EQ(s.failure(), "");
}

void expect_owner_timeout(Script& s) {
  ASSERT_TRUE(s.found() && s.settle());
  Place& place = s.leader();
  crash_with_lock(s, place);
  // A leader that is not the sole voter must wait too.
  place.deliver([name = place.name()](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kTransfer, name, kNever, [](const Status&) {});
  });
  s.pass(2s);
  ASSERT_TRUE(Script::leads(place));
  EXPECT_TRUE(has_lock(place)) << "the lock ends early";
  EXPECT_TRUE(s.pass_until([&] { return !has_lock(place); }, 5s));
  EXPECT_EQ(s.failure(), "");
}

TEST(ResumedOwners, AServersClientsGetTheOwnerTimeout) {
  Script s(1, patient(1));
  s.at(0).set_options([](node::CoreOptions& options) { options.client = "server:6379"; });
  expect_owner_timeout(s);
}

TEST(ResumedOwners, ThoseOfOneOfSeveralVotersGetTheOwnerTimeout) {
  Script s(1, patient(3));
  expect_owner_timeout(s);
}

// It leads while the log still describes its previous incarnation, as a sole voter does.
TEST(ResumedOwners, ThoseOfAVoterThatIsElectedAgainGetTheOwnerTimeout) {
  Script s(1, patient(3));
  ASSERT_TRUE(s.found() && s.settle());
  s.lose([leader = s.leader().number()](size_t from, size_t, const node::Frame& frame) {
    return from != leader && raft_message<consensus::RequestVote>(frame) != nullptr;
  });
  expect_owner_timeout(s);
}

}  // namespace
}  // namespace ram::sim::resumed_owner_plays
