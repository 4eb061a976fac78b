#include "sim/small/discovery.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ram::sim::small {
namespace {

constexpr Duration kSurveyInterval = std::chrono::milliseconds(100);
constexpr Duration kBootstrapDelay = std::chrono::seconds(6);

}  // namespace

Discovery::Discovery(Site& site) : site_(site), random_(site.world().stream("discovery")) {
  if (site_.setup().finding == Finding::kDiscovery) survey_all();
}

void Discovery::survey_all() {
  for (Process* const process : Processes(site_.living())) {
    if (process->runs() && process->place.lives() && !process->stopped) survey(*process);
  }
  site_.world().after(kSurveyInterval, [this] { survey_all(); });
}

bool Discovery::is_discovered(const Process& process) {
  const auto [at, is_new] = discovered_at_.try_emplace(process.number(), process.started);
  if (is_new) at->second += duration_up_to(random_, site_.setup().discovery_late_max);
  return site_.world().now() >= at->second;
}

void Discovery::survey(Process& process) {
  std::vector<std::string> members;
  std::vector<std::pair<std::string, std::string>> fresh;  // names and addresses
  bool is_any_silent = false;
  for (const Process* const other : site_.living()) {
    if (other != &process &&
        !(is_discovered(process) && is_discovered(*other) &&
          site_.links().can_dial(process, *other) && site_.links().can_dial(*other, process))) {
      continue;
    }
    if (!other->runs()) {
      is_any_silent = true;
    } else if (!other->cluster()) {
      if (other->may_vote()) fresh.emplace_back(other->options.name, other->address);
    } else if (other != &process && (!process.cluster() || other->cluster() == process.cluster())) {
      members.push_back(other->address);
    }
  }
  const size_t expect = site_.setup().expect;
  if (process.cluster() || !members.empty() || is_any_silent || fresh.size() < expect ||
      !process.may_vote()) {
    founders_.erase(process.number());
    return site_.set_join(process, std::move(members));
  }
  std::ranges::sort(fresh);
  std::vector<std::string> list;
  list.reserve(expect);
  for (size_t i = 0; i < expect; ++i) list.push_back(fresh[i].second);
  Founders& chosen = founders_[process.number()];
  if (chosen.list != list) chosen = {list, site_.world().now() + kBootstrapDelay};
  if (site_.world().now() >= chosen.from) site_.set_join(process, std::move(list));
}

}  // namespace ram::sim::small
