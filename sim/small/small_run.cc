#include "sim/small/small_run.h"

#include <chrono>
#include <cstdint>

#include "sim/small/bootstrap_checker.h"
#include "sim/small/datasets.h"
#include "sim/small/discovery.h"
#include "sim/small/pair_checker.h"
#include "sim/small/procedures.h"
#include "sim/small/stop_checker.h"
#include "sim/small/supervisor.h"

namespace ram::sim::small {
namespace {

// A smaller batch may miss one of the rarer events by chance.
constexpr uint64_t kRunsThatSeeAll = 40;

}  // namespace

std::string check_options(const RunOptions& options) {
  if (options.collections || options.delay_stable || options.disks || options.shards ||
      options.has_operator || options.small_rooms || options.distant || options.visits ||
      options.frozen_clocks || options.fleet || options.machines || options.raise) {
    return "--small excludes all other modes";
  }
  return options.nodes > kNodesMax ? "--nodes is from 1 to 5 with --small" : "";
}

RunResult run_small(const RunOptions& options) {
  World world(options.seed, options.trace, options.trace_frames);
  const Setup setup = draw_setup(world, options.seed, options.nodes);
  world.line(describe(setup));
  RunCounters counters;
  Site site(world, setup);
  Discovery discovery(site);
  Supervisor supervisor(site);
  Datasets datasets(site, counters);
  BootstrapChecker bootstraps(site, counters);
  StopChecker stops(site, counters);
  PairChecker pairs(site, counters);
  for (Observer* const observer :
       std::initializer_list<Observer*>{&datasets, &bootstraps, &stops, &pairs, &supervisor}) {
    site.add(*observer);
  }

  Procedures procedures(site, supervisor, counters);
  procedures.install();
  const WorldTime end = world.now() + options.length;
  while (!world.failed() && world.now() < end) procedures.act();
  procedures.settle();
  while (!site.living().empty()) site.kill(*site.living().back());
  datasets.check_histories();

  counters.runs = counters.small_runs = 1;
  counters.virtual_ms =
      static_cast<uint64_t>(world.now().time_since_epoch() / std::chrono::milliseconds(1));
  counters.events = world.events();
  counters.frames = site.links().frames();
  return {.failure = world.failure(), .trace_hash = world.trace().hash(), .counters = counters};
}

std::string missing_from(const RunCounters& sum) {
  if (sum.runs < kRunsThatSeeAll) return "";
  if (sum.heals == 0) return "no pair healed itself";
  if (sum.blocked_bootstraps == 0) return "no bootstrap was blocked";
  if (sum.shrinks == 0) return "no stop shrank a cluster";
  if (sum.last_copies_kept == 0) return "no last copy waited for a joiner";
  return "";
}

}  // namespace ram::sim::small
