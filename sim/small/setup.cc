#include "sim/small/setup.h"

#include <algorithm>
#include <chrono>
#include <sstream>

namespace ram::sim::small {

namespace {

constexpr uint64_t kOpeningPeriod = 10;

void prepare_opening(Setup& setup, Random& random) {
  if (setup.opening == Opening::kAny) return;
  setup.favors_pairs = false;
  if (setup.opening == Opening::kLastCopy) {
    setup.copy_bytes_per_ms = random.between(4, 15);
    setup.grace_period = std::chrono::seconds(setup.is_systemd ? 15 : 30);
    return;
  }
  setup.nodes = random.between(3, kNodesMax);
  setup.non_voting = setup.nodes - 3;
  if (setup.opening == Opening::kBlockedBootstrap) {
    setup.finding = Finding::kListlessFirst;
  } else {
    setup.restart_delay_max = std::chrono::seconds(10);
  }
}

}  // namespace

Setup draw_setup(const World& world, uint64_t seed, size_t nodes) {
  using std::chrono::microseconds;
  using std::chrono::seconds;
  Random random = world.stream("small");
  Setup setup;
  setup.favors_pairs = random.one_in(2) && nodes != 1;
  setup.nodes = random.between(1, kNodesMax);
  if (setup.favors_pairs) setup.nodes = random.one_in(2) ? 2 : random.between(3, 4);
  if (nodes != 0) setup.nodes = nodes;
  setup.non_voting = random.one_in(3) ? random.below(setup.nodes) : 0;
  if (setup.favors_pairs) setup.non_voting = setup.nodes - 2;
  setup.finding = static_cast<Finding>(random.below(3));
  setup.updates_lists = random.one_in(2);
  setup.expect = std::min<size_t>(random.between(1, 3), setup.nodes - setup.non_voting);
  setup.discovery_late_max = seconds(random.below(6));
  setup.has_new_names = random.one_in(setup.favors_pairs ? 10 : 3);
  setup.has_new_ips = random.one_in(3);
  setup.dns_late_max = seconds(random.one_in(3) ? 3 : 0);
  setup.is_systemd = random.one_in(2);
  setup.waits_for_readiness = !random.one_in(3);
  setup.restart_delay_max = seconds(random.one_in(2) ? random.below(2) : random.below(11));
  setup.grace_period = seconds(setup.is_systemd ? 15 : 10 * random.between(1, 3));
  setup.copy_bytes_per_ms = random.one_in(setup.favors_pairs ? 4 : 2) ? random.between(4, 40) : 0;
  setup.has_unmarked_nodes = random.one_in(8);
  setup.has_short_logs = random.one_in(3);
  setup.delay_max = microseconds(random.one_in(3) ? random.between(1'000, 10'000) : 300);
  if (nodes != 0) return setup;
  setup.opening = std::min(static_cast<Opening>(seed % kOpeningPeriod), Opening::kAny);
  prepare_opening(setup, random);
  return setup;
}

std::string describe(const Setup& setup) {
  const auto ms = [](Duration span) { return span / std::chrono::milliseconds(1); };
  std::ostringstream text;
  text << setup.nodes << " nodes, " << setup.non_voting << " non-voting; ";
  if (setup.finding == Finding::kDiscovery) {
    text << "expect " << setup.expect << ", discovery within " << ms(setup.discovery_late_max)
         << " ms";
  } else {
    text << (setup.finding == Finding::kFullLists ? "full lists" : "a listless first node")
         << (setup.updates_lists ? ", updated" : "");
  }
  text << "; " << (setup.has_new_names ? "new" : "stable") << " names, "
       << (setup.has_new_ips ? "new" : "stable") << " IP addresses; "
       << (setup.is_systemd ? "systemd" : "Kubernetes")
       << (setup.waits_for_readiness ? " waits for readiness" : " does not wait")
       << ", restarts within " << ms(setup.restart_delay_max) << " ms, kills after "
       << ms(setup.grace_period) << " ms";
  if (setup.copy_bytes_per_ms != 0) text << "; copies at " << setup.copy_bytes_per_ms << " kB/s";
  if (setup.has_short_logs) text << "; short logs";
  return text.str();
}

}  // namespace ram::sim::small
