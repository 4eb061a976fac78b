#include "consensus/testing/replica_sim.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <string>

namespace ram::consensus {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBusy = 20s;

uint64_t setting(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

TEST(ReplicaSim, KeepsRaftsPromisesUnderFaults) {
  const uint64_t first = setting("RAM_SIM_FROM", 1);
  const uint64_t end = first + setting("RAM_SIM_COUNT", 40);
  ReplicaSim::Report sum;
  for (uint64_t seed = first; seed < end; ++seed) {
    const ReplicaSim::Report report = ReplicaSim(seed).run(kBusy);
    EXPECT_EQ(report.violation, "")
        << "replay: RAM_SIM_FROM=" << seed << " RAM_SIM_COUNT=1 consensus_test"
        << " --gtest_filter=ReplicaSim.Keeps*";
    sum += report;
  }
  std::cout << sum << '\n';
}

TEST(ReplicaSim, KeepsRaftsPromisesAcrossPowerLosses) {
  const uint64_t first = setting("RAM_SIM_FROM", 1);
  const uint64_t end = first + setting("RAM_SIM_COUNT", 12);
  ReplicaSim::Report sum;
  for (uint64_t seed = first; seed < end; ++seed) {
    const ReplicaSim::Report report = ReplicaSim(seed, {}, ReplicaSim::Disks::kYes).run(kBusy);
    EXPECT_EQ(report.violation, "") << "replay: RAM_SIM_FROM=" << seed << " RAM_SIM_COUNT=1";
    sum += report;
  }
  EXPECT_GT(sum.restarts, 0U);
  std::cout << sum << '\n';
}

std::string first_violation_with_disks(const SafeguardSet& safeguards) {
  std::string violation;
  for (uint64_t seed = 1; seed <= 200 && violation.empty(); ++seed) {
    violation = ReplicaSim(seed, safeguards, ReplicaSim::Disks::kYes).run(kBusy).violation;
  }
  return violation;
}

TEST(ReplicaSim, CatchesPromisesBeforeTheSync) {
  using testing::HasSubstr;
  EXPECT_THAT(first_violation_with_disks({.ack_waits = false}),
              HasSubstr("acknowledged an unsynced"));
  EXPECT_THAT(first_violation_with_disks({.leader_waits = false}), HasSubstr("its own unsynced"));
  EXPECT_THAT(first_violation_with_disks({.vote_waits = false}), HasSubstr("unsynced term"));
}

TEST(ReplicaSim, CatchesEachMissingSafeguardForDisks) {
  using testing::ContainsRegex;
  EXPECT_THAT(first_violation_with_disks({.f16 = false}), ContainsRegex("log matching|verified"));
  EXPECT_THAT(first_violation_with_disks({.f17 = false}),
              ContainsRegex("replaced entry|acknowledged an unsynced"));
  EXPECT_THAT(first_violation_with_disks({.f18 = false}), ContainsRegex("forgot an unsynced"));
  EXPECT_THAT(first_violation_with_disks({.f19 = false}), ContainsRegex("stays pending"));
}

TEST(ReplicaSim, ASeedIsARun) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    EXPECT_EQ(ReplicaSim(seed).run(5s).digest, ReplicaSim(seed).run(5s).digest);
  }
  EXPECT_NE(ReplicaSim(1).run(5s).digest, ReplicaSim(2).run(5s).digest);
}

// What the checks are worth: without F3 a configuration change is recorded where it is not.
TEST(ReplicaSim, CatchesAMissingSafeguard) {
  const auto fails = [](int status) { return !WIFEXITED(status) || WEXITSTATUS(status) != 0; };
  EXPECT_EXIT(
      {
        for (uint64_t seed = 1; seed <= 20; ++seed) {
          if (!ReplicaSim(seed, {.f3 = false}).run(kBusy).violation.empty()) _exit(1);
        }
        _exit(0);
      },
      fails, "");
}

}  // namespace
}  // namespace ram::consensus
