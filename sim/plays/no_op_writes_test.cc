// Writes that change nothing, and are answered without a commit (node/writes/no_op_writes.h).
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"
#include "sim/workloads/calls.h"

namespace ram::sim {
namespace {
namespace no_op_writes_test {

using namespace std::chrono_literals;

enum class Erased : uint8_t { kPending, kFailed, kNothing, kKey };

std::shared_ptr<Erased> erase_key(Place& place, const owners::Writers& writers = {}) {
  const Transaction erase{
      .edits = {{.kind = value::OperationKind::kErase, .key = {"script", "key"}}}};
  auto result = std::make_shared<Erased>(Erased::kPending);
  place.deliver([bytes = encode(erase), writers, result](node::NodeCore& core, Instant now) {
    const auto done = [result](const Status& status, const value::Reply* reply) {
      *result = Erased::kFailed;
      if (status.ok()) *result = reply->revision ? Erased::kKey : Erased::kNothing;
    };
    core.submit(now, bytes, now + 5s, done, /*allow_oom=*/false, writers);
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

// ---- what keeps its commit ----

LogIndex end_of_log(Script& s) {
  return s.leader().core().replica()->last();
}

TEST(NoOpWrites, WaitForAReservation) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    Place& holder = s.other(0, {&s.leader()});
    const auto is_granted = std::make_shared<bool>(false);
    holder.deliver([is_granted](node::NodeCore& core, Instant now) {
      core.reserve(now,
                   {.id = Nonce(1),
                    .run_time = 400ms,
                    .deadline = now + 1min,
                    .done = [is_granted](const Status& status) { *is_granted = status.ok(); }});
    });
    if (!s.pass_until([&] { return *is_granted; })) return false;
    const std::vector polls = {erase_key(holder), erase_key(s.leader())};
    s.pass(100ms);
    for (const auto& poll : polls) s.expect(*poll == Erased::kPending, "a poll is not held");
    holder.deliver([](node::NodeCore& core, Instant) { core.release(Nonce(1)); });
    for (const auto& poll : polls) s.expect(await(s, poll) == Erased::kNothing, "a poll failed");
    return true;
  });
}

// A full disk has room for only a few deletes that free nothing.
TEST(NoOpWrites, AreRefusedOnAFullDisk) {
  const Play play = [](Script& s) {
    if (!start_idle(s)) return false;
    Place& only = s.at(0);
    only.disk().fill();
    for (int i = 0; s.written(only, "filler", std::string(4000, 'v')); ++i) {
      if (i == 1'000) return false;
    }
    bool is_refused = false;
    for (int i = 0; i < 1'000 && !is_refused; ++i) {
      is_refused = await(s, erase_key(only)) == Erased::kFailed;
    }
    s.expect(is_refused, "polls ignore a full disk");
    s.expect(only.slot().write_limit() == 0, "a lost EXEC ignores a full disk");
    return true;
  };
  expect_well(play, Script::durable(1));
}

TEST(NoOpWrites, AreCommittedIfTheyNameTheirWriter) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    const LogIndex before = end_of_log(s);
    const auto erased = erase_key(s.leader(), owners::Writers{1});
    s.expect(await(s, erased) == Erased::kNothing, "a poll failed");
    s.expect(end_of_log(s) > before, "the poll of an owner was not committed");
    return true;
  });
}

constexpr uint64_t kLockAttempts = 20;

// Takes a lock, and tries that again and again. Returns the entries of all attempts.
uint64_t contend_for_lock(Script& s, const std::string& name, int64_t ttl_ms) {
  const KeyName key{"script", name};
  const Transaction lock{
      .conditions = {{.kind = value::ConditionKind::kAbsent, .key = key}},
      .edits = {{.kind = value::OperationKind::kPutUntil, .key = key, .delta = ttl_ms}}};
  const LogIndex before = end_of_log(s);
  for (uint64_t i = 0; i < kLockAttempts; ++i) {
    const auto is_answered = std::make_shared<bool>(false);
    s.leader().deliver([bytes = encode(lock), is_answered](node::NodeCore& core, Instant now) {
      core.submit(now, bytes, now + 5s, [is_answered](const Status& status, const value::Reply*) {
        *is_answered = status.ok();
      });
    });
    s.expect(s.pass_until([&] { return *is_answered; }), "an attempt has no reply");
  }
  return end_of_log(s) - before;
}

TEST(NoOpWrites, AreCommittedCloseToTheExpiryOfTheirKey) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    s.expect(contend_for_lock(s, "long", 60'000) < kLockAttempts / 2, "any TTL costs commits");
    s.expect(contend_for_lock(s, "short", 800) >= kLockAttempts, "a barrier may miss an expiry");
    return true;
  });
}

// ---- barriers ----

TEST(NoOpWrites, HaveAtMostTwoBarriersInFlight) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    Place& follower = s.other(0, {&s.leader()});
    std::set<Nonce> asked;
    s.lose([&](size_t from, size_t, const node::Frame& frame) {
      const auto* request = std::get_if<node::FenceRequest>(&frame.message);
      if (request != nullptr && from == follower.number()) asked.insert(request->nonce);
      return request != nullptr;
    });
    std::vector<std::shared_ptr<Erased>> polls;
    for (int i = 0; i < 10; ++i) {
      polls.push_back(erase_key(follower));
      s.pass(1ms);
    }
    s.lose(nullptr);
    s.expect(asked.size() == 2, std::to_string(asked.size()) + " barriers are in flight");
    for (const auto& poll : polls) s.expect(await(s, poll) == Erased::kNothing, "a poll failed");
    return true;
  });
}

TEST(NoOpWrites, GetNewBarriersAfterBothHaveFailed) {
  expect_well_on_disks([](Script& s) {
    if (!start_idle(s)) return false;
    Place& follower = s.other(0, {&s.leader()});
    s.isolate(follower);
    const auto first = erase_key(follower);
    s.pass(1ms);
    const auto second = erase_key(follower);
    s.expect(await(s, first) == Erased::kFailed && await(s, second) == Erased::kFailed,
             "a write succeeds without a quorum");
    s.rejoin(follower);
    if (!s.settle()) return false;
    s.pass(3s);
    s.expect(poll_often(s, follower) < 250, "polls stay in the log");
    return true;
  });
}

}  // namespace no_op_writes_test
}  // namespace
}  // namespace ram::sim
