// Writes that change nothing, and are answered without a commit (node/writes/no_op_writes.h).
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"
#include "sim/workloads/calls.h"

namespace ram::sim {
namespace {
namespace no_op_writes_test {

using namespace std::chrono_literals;

enum class Erased : uint8_t { kPending, kFailed, kNothing, kKey };

std::shared_ptr<Erased> erase_key(Place& place) {
  const Transaction erase{
      .edits = {{.kind = value::OperationKind::kErase, .key = {"script", "key"}}}};
  auto result = std::make_shared<Erased>(Erased::kPending);
  place.deliver([bytes = encode(erase), result](node::NodeCore& core, Instant now) {
    core.submit(now, bytes, now + 5s, [result](const Status& status, const value::Reply* reply) {
      *result = Erased::kFailed;
      if (status.ok()) *result = reply->revision ? Erased::kKey : Erased::kNothing;
    });
  });
  return result;
}

Erased await(Script& s, const std::shared_ptr<Erased>& result) {
  s.pass_until([&] { return *result != Erased::kPending; });
  return *result;
}

bool start_idle(Script& s) {
  if (!s.found() || !s.settle()) return false;
  s.pass(3s);
  return s.settle();
}

// Each poll starts before the previous one has ended. Returns the entries that they have taken.
uint64_t poll_often(Script& s, Place& place) {
  const LogIndex before = s.leader().core().replica()->last();
  std::vector<std::shared_ptr<Erased>> polls;
  for (int i = 0; i < 1'000; ++i) {
    polls.push_back(erase_key(place));
    s.pass(500us);
  }
  for (const auto& poll : polls) s.expect(await(s, poll) == Erased::kNothing, "a poll failed");
  return s.leader().core().replica()->last() - before;
}

TEST(NoOpWrites, TakeNoEntryAtAnyNode) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    for (size_t i = 0; i < 3; ++i) s.expect(poll_often(s, s.at(i)) == 0, "a poll was committed");
    return true;
  });
}

TEST(NoOpWrites, AreCommittedWithoutDisks) {
  expect_well([](Script& s) {
    if (!s.found()) return false;
    s.expect(poll_often(s, s.leader()) > 0, "no poll was committed");
    return true;
  });
}

TEST(NoOpWrites, LeaveTheLogAgainAfterAWrite) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    s.write(s.leader(), "other", "value");
    s.expect(poll_often(s, s.leader()) < 250, "polls keep each other in the log");
    return true;
  });
}

TEST(NoOpWrites, StayBehindAWriteInFlight) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    Place& follower = s.other(0, {&s.leader()});
    s.lose([](size_t, size_t, const node::Frame& frame) {
      return std::holds_alternative<node::RecordForward>(frame.message);
    });
    s.write(follower, "key", "value");
    s.pass(1ms);
    const auto erased = erase_key(follower);
    s.pass(20ms);
    s.lose(nullptr);
    s.expect(await(s, erased) == Erased::kKey, "an erase overtakes the write before it");
    return true;
  });
}

TEST(NoOpWrites, SeeAWriteThatAnotherNodeHasAcknowledged) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    Place& leader = s.leader();
    Place& follower = s.other(0, {&leader});
    const LogIndex known = leader.core().applied();
    s.lose([&follower, known](size_t, size_t to, const node::Frame& frame) {
      const node::LeaderNews* news = leader_news(frame);
      return to == follower.number() && news != nullptr && news->stable > known;
    });
    if (!s.written(leader, "key", "value") || Script::value(follower, "key")) return false;
    const auto erased = erase_key(follower);
    s.pass(5ms);
    s.lose(nullptr);
    s.expect(await(s, erased) == Erased::kKey, "an erase misses an acknowledged write");
    return true;
  });
}

// If this leader's clock were slow, another could have acknowledged a write meanwhile.
TEST(NoOpWrites, DoNotTrustTheLeadersLease) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    Place& leader = s.leader();
    s.isolate(leader);
    if (!Script::has_lease(leader)) return false;
    s.expect(await(s, erase_key(leader)) == Erased::kFailed, "a write succeeds without a quorum");
    return true;
  });
}

}  // namespace no_op_writes_test
}  // namespace
}  // namespace ram::sim
