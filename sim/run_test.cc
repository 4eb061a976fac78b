// Whole runs: seeds that pass, and that repeat themselves.
#include "sim/run.h"

#include <gtest/gtest.h>

#include <csignal>
#include <cstdio>
#include <sstream>

#include "sim/runner.h"

namespace ram::sim {
namespace {

using namespace std::chrono_literals;

TEST(Run, TheSameSeedGivesTheSameTrace) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    const RunOptions options{.seed = seed, .length = 5s};
    const RunResult first = run(options);
    EXPECT_EQ(first.failure, "") << replay_line(options);
    const RunResult second = run(options);
    EXPECT_EQ(first.trace_hash, second.trace_hash) << replay_line(options);
    RunOptions other = options;
    other.seed += 100;
    EXPECT_NE(first.trace_hash, run(other).trace_hash);
  }
}

TEST(Run, ATraceInWordsChangesNothing) {
  std::ostringstream words;
  RunOptions options{.seed = 2, .length = 3s};
  const RunResult silent = run(options);
  options.trace = &words;
  options.trace_frames = true;
  EXPECT_EQ(run(options).trace_hash, silent.trace_hash);
  EXPECT_NE(words.str().find("is bootstrapped"), std::string::npos);
}

TEST(Run, MeetsFaultsAndGetsThingsDone) {
  RunCounters sum;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    const RunOptions options{.seed = seed, .length = 10s};
    const RunResult result = run(options);
    EXPECT_EQ(result.failure, "") << replay_line(options);
    sum.add(result.counters);
  }
  EXPECT_GT(sum.writes_done, 2'000u);
  EXPECT_GT(sum.reads_done, 2'000u);
  EXPECT_GT(sum.reads_done, sum.reads / 2);
  EXPECT_GT(sum.writes_unknown, 0u);
  EXPECT_GT(sum.elections, 12u);
  EXPECT_GT(sum.moved_blocks, 1'000u);
  EXPECT_GT(sum.crashes + sum.founding_crashes, 5u);
  EXPECT_GT(sum.partitions + sum.ambushes, 12u);
  EXPECT_GT(sum.states_joined, 5u);
  EXPECT_EQ(sum.keys_undecided, 0u);
}

TEST(Run, AClusterOfOneAndItsJoiners) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    const RunOptions options{.seed = seed, .nodes = 1, .length = 8s};
    EXPECT_EQ(run(options).failure, "") << replay_line(options);
  }
}

TEST(Run, AnOperatorMakesMistakesAndFollowsTheAdvice) {
  RunCounters sum;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    const RunOptions options{
        .seed = seed, .length = 6s, .disks = seed % 4 != 0, .has_operator = true};
    const RunResult result = run(options);
    EXPECT_EQ(result.failure, "") << replay_line(options);
    sum.add(result.counters);
  }
  EXPECT_GE(sum.mistakes, 12u);
  EXPECT_GT(sum.advice_steps, 0u);
  EXPECT_GT(sum.survival_tests, 0u);
}

TEST(Run, MachinesArePausedUnderEachKindOfGuard) {
  RunCounters sum;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    const RunOptions options{.seed = seed, .length = 10s, .disks = seed % 2 == 0, .machines = true};
    const RunResult result = run(options);
    EXPECT_EQ(result.failure, "") << replay_line(options);
    sum.add(result.counters);
  }
  EXPECT_GT(sum.paused_holders_on_one_kernel, 0u);
  EXPECT_GT(sum.paused_holders_with_device, 0u);
  EXPECT_GT(sum.paused_unguarded, 0u);
  EXPECT_GT(sum.moves_with_disk, 0u);
  EXPECT_GT(sum.settled_holders, 0u);
}

TEST(Run, StoredDataRisesToLevelFive) {
  RunCounters sum;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    const RunOptions options{.seed = seed, .length = 8s, .raise = true};
    const RunResult result = run(options);
    EXPECT_EQ(result.failure, "") << replay_line(options);
    sum.add(result.counters);
  }
  EXPECT_EQ(sum.raises, 12u);
  EXPECT_GT(sum.raise_faults, 0u);
  EXPECT_GT(sum.stops_for_old_members, 0u);
  EXPECT_GT(sum.states_installed, 0u);
}

// Kills the process that writes a trace.
class FatalTrace final : public std::streambuf {
  int_type overflow(int_type /*character*/) override {
    std::fputs("last words\n", stderr);
    return std::raise(SIGKILL);
  }
};

TEST(Runner, ARunThatDiesHasFailed) {
  FatalTrace buffer;
  std::ostream trace(&buffer);
  std::vector<Job> jobs(3, {.options = {.length = 1s}});
  jobs[1].options.trace = &trace;
  std::string why;
  const RunnerResult result =
      run_all(jobs, {.processes = 2}, [&](const Job&, const RunResult& run) {
        why += run.failure;
        return true;
      });
  EXPECT_EQ(result.runs, 3u);
  EXPECT_EQ(result.failed, 1u);
  EXPECT_EQ(why, "died of signal 9\n  last words");
}

}  // namespace
}  // namespace ram::sim
