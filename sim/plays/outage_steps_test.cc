// All machines lose power at each file operation of a membership change and of a snapshot transfer,
// while a client writes. The cluster must come back with every acknowledged write.
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "consensus/entry_log.h"
#include "sim/plays/test_play.h"

namespace ram::sim {
namespace {

// A procedure that has just begun.
struct Procedure {
  Place* watched;  // its file operations are the steps
  std::function<bool()> is_done;
};
using BeginProcedure = std::function<Procedure(Script& script)>;

// Returns false if the procedure ended before `step`.
bool play_outage_at(Script& script, const BeginProcedure& begin, uint64_t step) {
  script.expect(script.found(3) && script.written(script.leader(), "before", "1"), "no cluster");
  if (!script.failure().empty()) return false;
  const Procedure procedure = begin(script);
  Place& writer = script.leader();
  bool is_dark = false;
  bool was_durable = writer.disk_status().is_durable;
  procedure.watched->disk().cut_after(step, [&] {
    constexpr std::array kKinds = {Unsynced::kLost, Unsynced::kTorn, Unsynced::kKept};
    was_durable |= writer.lives() && writer.disk_status().is_durable;
    script.lose_power(kKinds[step % kKinds.size()]);
    is_dark = true;
  });
  std::vector<std::shared_ptr<std::optional<Status>>> writes;
  const auto is_over = [&] { return is_dark || procedure.is_done(); };
  for (auto pause = std::chrono::milliseconds(2); !is_over() && writes.size() < 14; pause *= 2) {
    writes.push_back(script.write(writer, std::to_string(writes.size()), "1"));
    script.pass_until(is_over, pause);
  }
  script.expect(is_over(), "the procedure does not end");
  if (!is_dark) return false;

  script.start_all();
  if (!was_durable) {
    script.pass(std::chrono::seconds(7));  // it need not come back, but the checkers still apply
    return true;
  }
  script.expect_value("before", "1");
  for (size_t i = 0; i < writes.size(); ++i) {
    const std::optional<Status>& status = *writes[i];
    if (status && status->ok()) script.expect_value(std::to_string(i), "1");
  }
  script.expect(script.written(writer, "after", "1"), "a write fails after the outage");
  return true;
}

void expect_survives_each_step(const Swarm& swarm, const BeginProcedure& begin) {
  uint64_t step = 0;
  for (bool has_more = true; has_more; ++step) {
    Script script(1, swarm);
    has_more = play_outage_at(script, begin, step);
    ASSERT_EQ(script.failure(), "") << "after " << step << " file operations";
  }
  EXPECT_GT(step, 3U);
}

std::function<bool()> has_voter_count(const Place& place, size_t voters) {
  return [&place, voters] { return place.core().replica()->committed().voters() == voters; };
}

TEST(OutageSteps, ANodeJoinsAndIsPromoted) {
  for (const bool watches_leader : {false, true}) {
    expect_survives_each_step(Script::durable(3, 1), [=](Script& script) {
      Place& leader = script.leader();
      script.at(3).start();
      return Procedure{watches_leader ? &leader : &script.at(3), has_voter_count(leader, 4)};
    });
  }
}

TEST(OutageSteps, AVoterLeaves) {
  expect_survives_each_step(Script::durable(), [](Script& script) {
    Place& leaver = script.other(0, {&script.leader()});
    leaver.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
    return Procedure{&leaver, [&leaver] { return leaver.life() > 1; }};
  });
}

TEST(OutageSteps, AVoterWithADamagedDiskIsReplaced) {
  expect_survives_each_step(Script::durable(), [](Script& script) {
    Place& leader = script.leader();
    Place& damaged = script.other(0, {&leader});
    const NodeId former = damaged.member();
    damaged.crash();
    damaged.disk().flip_bit(damaged.disk().newest("log-"), 100);
    damaged.start();
    return Procedure{&damaged, [&leader, former] {
                       const consensus::Configuration& members =
                           leader.core().replica()->committed();
                       return members.find(former) == nullptr && members.voters() == 3;
                     }};
  });
}

TEST(OutageSteps, ALaggingVoterReceivesASnapshot) {
  Swarm swarm = Script::durable();
  for (node::CoreLimits& limits : swarm.limits) {
    limits.log_entries = 10;
    limits.state_piece_bytes = 500;
  }
  expect_survives_each_step(swarm, [](Script& script) {
    Place& leader = script.leader();
    Place& lagging = script.other(0, {&leader});
    script.isolate(lagging);
    for (int i = 0; i < 30; ++i) {
      script.written(leader, "filler" + std::to_string(i), std::string(50, 'x'));
    }
    script.expect(leader.core().replica()->log().offset() > lagging.core().replica()->last(),
                  "it needs no snapshot");
    script.rejoin(lagging);
    const LogIndex last = leader.core().replica()->last();
    return Procedure{&lagging, [&leader, &lagging, last] {
                       return leader.core().replica()->match(lagging.member()) > last;
                     }};
  });
}

}  // namespace
}  // namespace ram::sim
