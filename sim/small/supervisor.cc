#include "sim/small/supervisor.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ram::sim::small {
namespace {

constexpr size_t kClusterPort = 7000;
// As in cli/serve/systemd.cc.
constexpr Duration kReadyPatience = std::chrono::seconds(5);

}  // namespace

Unit& Supervisor::add(bool non_voting) {
  const Setup& setup = site_.setup();
  Unit& unit = all_.emplace_back();
  unit.launch = {.name = new_name(), .ip = new_ip(), .port = kClusterPort};
  unit.launch.non_voting = non_voting;
  if (setup.has_new_ips && setup.finding != Finding::kDiscovery) {
    unit.launch.dns_name = "pod" + std::to_string(all_.size()) + ":" + std::to_string(kClusterPort);
  }
  units_.push_back(&unit);
  if (setup.updates_lists) update_lists();
  return unit;
}

void Supervisor::remove(Unit& unit) {
  stop(unit);
  std::erase(units_, &unit);
  if (site_.setup().updates_lists) update_lists();
}

void Supervisor::update_lists() {
  list_.clear();
  for (const Unit* const unit : units_) list_.push_back(unit->launch.address());
}

void Supervisor::start(Unit& unit, bool is_replacement) {
  const Setup& setup = site_.setup();
  unit.is_enabled = true;
  if (unit.process != nullptr) return;
  Launch& launch = unit.launch;
  if (is_replacement && setup.has_new_names) launch.name = new_name();
  if (is_replacement) launch.is_unmarked = setup.has_unmarked_nodes && random_.one_in(2);
  if (is_replacement && setup.has_new_ips) launch.ip = new_ip();
  if (setup.finding == Finding::kDiscovery) {
    launch.port = new_port();
  } else {
    launch.join = unit.is_listless ? std::vector<std::string>() : list_;
  }
  unit.process = &site_.start(launch);
}

void Supervisor::stop(Unit& unit) {
  unit.is_enabled = false;
  if (unit.process != nullptr) site_.stop(*unit.process);
}

void Supervisor::wait_for_exit(const Unit& unit) {
  const Process* const process = unit.process;
  if (process == nullptr) return;
  if (!site_.wait_until([process] { return process->has_exited; }, std::chrono::minutes(11),
                        std::chrono::milliseconds(5))) {
    site_.world().fail(process->label() + " never exits");
  }
}

bool Supervisor::wait_for_readiness(const Unit& unit, Duration limit) {
  return site_.wait_until([&] { return unit.process != nullptr && is_ready(*unit.process); },
                          limit);
}

bool Supervisor::is_ready(const Process& process) const {
  if (!process.runs() || !process.place.lives()) return false;
  if (process.serves()) return true;
  if (!site_.setup().is_systemd || site_.setup().finding == Finding::kDiscovery) return false;
  return site_.world().now() >= process.started + kReadyPatience &&
         !process.place.core().membership().has_met_member();
}

Process& Supervisor::start_namesake(Unit& unit, bool on_same_host) {
  Launch launch = unit.launch;
  const bool is_discovered = site_.setup().finding == Finding::kDiscovery;
  if (on_same_host || is_discovered) launch.port = new_port();
  if (on_same_host) {
    launch.dns_name.clear();
  } else {
    launch.ip = new_ip();
  }
  if (!is_discovered) launch.join = list_;
  Process& namesake = site_.start(launch);
  // The lists of the other nodes must still lead to the unit.
  if (!is_discovered && launch.dns_name.empty()) return namesake;
  unit.launch = std::move(launch);
  return *std::exchange(unit.process, &namesake);
}

void Supervisor::on_tick() {
  for (Process* const process : Processes(site_.living())) {
    if (!process->stopped || !process->place.lives()) continue;
    const Setup& setup = site_.setup();
    const Duration grace =
        setup.grace_period + (setup.is_systemd ? process->extension() : Duration());
    if (site_.world().now() >= *process->stopped + grace) site_.kill(*process);
  }
}

void Supervisor::on_end(Process& process) {
  const auto unit = std::ranges::find(all_, &process, &Unit::process);
  if (!process.has_exited || unit == all_.end()) return;
  unit->process = nullptr;
  const Duration delay =
      std::chrono::milliseconds(1) + duration_up_to(random_, site_.setup().restart_delay_max);
  site_.world().after(delay, [this, &same = *unit] {
    // Most crashes restart only the container.
    if (same.is_enabled) start(same, /*is_replacement=*/random_.one_in(4));
  });
}

}  // namespace ram::sim::small
