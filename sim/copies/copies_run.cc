#include "sim/copies/copies_run.h"

#include <chrono>
#include <cstdint>
#include <iterator>
#include <sstream>

#include "sim/copies/copy_checker.h"
#include "sim/copies/generator.h"
#include "sim/copies/history_checker.h"

namespace ram::sim::copies {
namespace {

// A smaller batch may miss one of the rarer events by chance.
constexpr uint64_t kRunsThatSeeAll = 40;

constexpr const char* kEventNames[] = {"clones",
                                       "clones that resolve to themselves",
                                       "moved copies",
                                       "copies with their own list",
                                       "rollbacks",
                                       "copies exposed",
                                       "copies barred",
                                       "outages beside a copy",
                                       "meetings of two histories",
                                       "membership changes",
                                       "restarts in place",
                                       "power cuts",
                                       "moves",
                                       "moves of all",
                                       "moves under stale DNS",
                                       "restarts without DNS",
                                       "restarts behind NAT",
                                       "repaired disks",
                                       "restarts with the advised --join"};
static_assert(std::size(kEventNames) == static_cast<size_t>(Event::kCount));

constexpr const char* kFaultNames[] = {"a lost write",     "a copy's write in the original",
                                       "mixed histories",  "unreported histories",
                                       "a copy got in",    "an unreported copy",
                                       "a named original", "an honest node out"};
static_assert(std::size(kFaultNames) == static_cast<size_t>(Fault::kCount));

}  // namespace

std::string check_options(const RunOptions& options) {
  if (options.collections || options.delay_stable || options.disks || options.shards ||
      options.has_operator || options.small_rooms || options.distant || options.visits ||
      options.frozen_clocks || options.fleet || options.machines || options.raise ||
      options.small) {
    return "--copies excludes all other modes";
  }
  return options.nodes > 5 ? "--nodes is from 1 to 5 with --copies" : "";
}

RunResult run_copies(const RunOptions& options) {
  World world(options.seed, options.trace, options.trace_frames);
  const Setup setup = draw_setup(world, options.nodes);
  world.line(describe(setup));
  RunCounters counters;
  Verdict verdict(world, counters.copies);
  Site site(world, setup);
  CopyChecker copies(site, verdict);
  HistoryChecker histories(site, verdict, counters);
  site.set_pass_listener([&](Host& host) { histories.on_pass(host); });

  Generator generator(site, copies, verdict);
  generator.bootstrap();
  const WorldTime end = world.now() + options.length;
  while (!world.failed() && world.now() < end && !verdict.has(Fault::kHonestNodeOut)) {
    generator.play_episode();
  }
  histories.finish();
  verdict.close();
  for (const Hosts& hosts : {site.copies(), site.originals()}) {
    for (Host* const host : hosts) site.retire(*host);
  }

  counters.runs = counters.copies.runs = 1;
  counters.virtual_ms =
      static_cast<uint64_t>(world.now().time_since_epoch() / std::chrono::milliseconds(1));
  counters.events = world.events();
  counters.frames = site.links().frames();
  return {.failure = world.failure(), .trace_hash = world.trace().hash(), .counters = counters};
}

std::string missing_from(const Counters& sum) {
  if (sum.runs < kRunsThatSeeAll) return "";
  for (size_t event = 0; event < std::size(kEventNames); ++event) {
    if (sum.events[event] == 0) return std::string("there were no ") + kEventNames[event];
  }
  if (sum.excused_losses == 0) return "no write was found to be lost";
  return 4 * sum.undetectable > 3 * sum.runs ? "three runs in four had an excuse" : "";
}

std::string describe(const Counters& sum) {
  std::ostringstream text;
  const auto share = [&](uint64_t runs) {
    const uint64_t permille = (runs * 1000 + sum.runs / 2) / sum.runs;
    text << runs << " (" << permille / 10 << "." << permille % 10 << " %)";
  };
  for (size_t event = 0; event < std::size(kEventNames); ++event) {
    text << (event == 0 ? "" : ", ") << kEventNames[event] << " " << sum.events[event];
  }
  text << "\nhistories " << sum.runs << "; with an undetectable start ";
  share(sum.undetectable);
  text << "; that lose a write: excused ";
  share(sum.excused_losses);
  text << ", not excused ";
  share(sum.faults[static_cast<size_t>(Fault::kLostWrite)]);
  text << "\nhistories with a fault:";
  for (size_t fault = 0; fault < std::size(kFaultNames); ++fault) {
    text << (fault == 0 ? " " : ", ") << kFaultNames[fault] << " " << sum.faults[fault];
  }
  text << "\n";
  return text.str();
}

}  // namespace ram::sim::copies
