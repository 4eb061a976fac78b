#include "sim/copies/site.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <sstream>
#include <utility>

#include "node/report/text.h"

namespace ram::sim::copies {
namespace {

constexpr Duration kGracePeriod = std::chrono::seconds(5);
constexpr Duration kLookupInterval = std::chrono::seconds(1);

Swarm swarm_for(const Setup& setup) {
  using std::chrono::microseconds;
  Swarm swarm;
  swarm.timer_late = microseconds(200);
  swarm.pass_max = setup.has_watchdogs ? microseconds(100) : microseconds(0);
  swarm.disk.job_min = microseconds(100);
  swarm.disk.job_max = setup.disk_job_max;
  swarm.disk.is_unattended = true;
  return swarm;
}

}  // namespace

Setup draw_setup(const World& world, size_t nodes) {
  using std::chrono::microseconds;
  Random random = world.stream("copies");
  Setup setup;
  setup.may_vote = random.one_in(2) ? 3 : random.between(1, 5);
  if (nodes != 0) setup.may_vote = nodes;
  setup.non_voting = random.one_in(3) ? random.between(1, 2) : 0;
  setup.has_dns_names = !random.one_in(3);
  setup.has_nat = random.one_in(5);
  setup.has_hosts_files = setup.has_dns_names && random.one_in(2);
  setup.has_watchdogs = random.one_in(2);
  setup.has_short_logs = random.one_in(3);
  setup.is_reckless = random.one_in(3);
  setup.delay_max = microseconds(random.one_in(3) ? random.between(1'000, 10'000) : 300);
  setup.disk_job_max = microseconds(random.one_in(3) ? 10'000 : 1'000);
  return setup;
}

std::string describe(const Setup& setup) {
  std::ostringstream text;
  text << setup.may_vote << " nodes that may vote, " << setup.non_voting << " non-voting; "
       << (setup.has_dns_names ? "DNS names" : "IP addresses")
       << (setup.has_hosts_files ? ", hosts files" : "") << (setup.has_nat ? ", NAT" : "")
       << (setup.has_watchdogs ? "; watchdogs" : "") << (setup.has_short_logs ? "; short logs" : "")
       << (setup.is_reckless ? "; reckless" : "; careful");
  return text.str();
}

bool reports(const NodeStatus& status, HealthCode code) {
  return std::ranges::count(status.reasons, code, &HealthReason::code) > 0;
}

Site::Site(World& world, const Setup& setup)
    : world_(world),
      setup_(setup),
      random_(world.stream("site")),
      swarm_(swarm_for(setup)),
      no_network_(world, /*ordered=*/true, {}, nullptr, nullptr, nullptr),
      links_(world, setup.delay_max) {}

// ---- hosts ----

std::string Site::new_endpoint() {
  return "10.0.0." + std::to_string(++endpoints_) + ":7379";
}

Host& Site::add(Launch launch) {
  const size_t number = places_.size();
  swarm_.limits.emplace_back();
  swarm_.disks.insert(number);
  if (setup_.has_watchdogs) swarm_.watchdogs.insert(number);
  Place::Setup where;
  where.number = number;
  where.name = launch.name;
  where.address = launch.address;
  const auto on_pass = [this, number](Place&) { on_pass_(hosts_[number]); };
  const auto on_dying = [this, number](Place& dying) {
    hosts_[number].askers = dying.core().membership().founding().askers();
  };
  Place& place = *places_.emplace_back(
      std::make_unique<Place>(world_, no_network_, swarm_, std::move(where), on_pass, on_dying));
  Host& host = hosts_.emplace_back(std::move(launch), place);
  place.set_options([this, &host](node::CoreOptions& options) { configure(host, options); });
  place.set_network({.attach =
                         [this, &host](NodeId incarnation) {
                           resolve_list(host, host.place.life());
                           return links_.attach(host, incarnation);
                         },
                     .send_crash_notice =
                         [this, &host](const std::string& address, node::Pieces notice) {
                           links_.send_crash_notice(host, address, std::move(notice));
                         }});
  links_.add(host);
  in_use_.push_back(&host);
  return host;
}

void Site::configure(const Host& host, node::CoreOptions& options) const {
  options.name = host.options.name;
  options.join = host.options.join;
  std::ranges::copy_if(options.join, std::inserter(options.names, options.names.end()),
                       is_dns_name);
  options.askers = host.askers;
  options.non_voting = host.options.non_voting;
  options.limits.snapshot_log_bytes = 2 * swarm_.disk.sizes.segment_bytes;
  if (setup_.has_short_logs) options.limits.log_entries = 40;
}

// As node::Directory. Each name stands for one host.
void Site::resolve_list(Host& host, uint64_t life) {
  world_.after(setup_.delay_max, [this, &host, life] {
    bool is_complete = true;
    for (const std::string& name : host.options.join) {
      if (!host.runs() || host.place.life() != life) return;
      if (!is_dns_name(name)) continue;
      const std::string endpoint = links_.resolve(host, name);
      if (endpoint.empty()) {
        is_complete = false;
        continue;
      }
      host.place.deliver([name, endpoint](node::NodeCore& core, Instant now) {
        core.membership().resolved(now, name, {name}, {endpoint});
      });
    }
    if (!is_complete) world_.after(kLookupInterval, [=, this, &host] { resolve_list(host, life); });
  });
}

void Site::retire(Host& host) {
  kill(host);
  std::erase(in_use_, &host);
}

Hosts Site::originals() const {
  Hosts found = in_use_;
  std::erase_if(found, [](const Host* host) { return host->copy.has_value(); });
  return found;
}

Hosts Site::copies() const {
  Hosts found = in_use_;
  std::erase_if(found, [](const Host* host) { return !host->copy; });
  return found;
}

Host* Site::original_named(const std::string& name) const {
  const auto found = std::ranges::find_if(
      in_use_, [&](const Host* host) { return !host->copy && host->options.name == name; });
  return found == in_use_.end() ? nullptr : *found;
}

Host* Site::leader() const {
  Host* found = nullptr;
  for (Host* const host : in_use_) {
    if (host->copy || host->replica() == nullptr || !host->replica()->is_leader()) continue;
    if (found == nullptr || found->replica()->term() < host->replica()->term()) found = host;
  }
  return found;
}

// ---- actions ----

void Site::start(Host& host) {
  if (host.runs() || std::ranges::count(in_use_, &host) == 0) return;
  std::string view;
  for (const auto& [address, endpoint] : host.options.own_view) {
    view.append("; ").append(address).append(" leads to ").append(endpoint);
  }
  world_.line("START ", host.label(), " as ", host.options.address,
              host.options.non_voting ? ", non-voting" : "",
              host.options.is_behind_nat ? ", behind NAT" : "",
              "; join: ", node::as_line(host.options.join), view);
  host.has_power = true;
  host.started = world_.now();
  host.is_exiting = false;
  host.dialled.clear();
  host.fallbacks.clear();
  host.askers = node::Askers(host.place.clock().now() + node::kListeningTime);
  if (host.copy) {
    // One that has begun to join has stored a new member id.
    const NodeId stored = host.place.disk().member();
    host.copy->may_join = host.copy->may_join && stored && stored != host.copy->member;
    host.copy->must_know = false;
    host.copy->watched_since.clear();
  }
  host.place.set_enabled(true);
  host.place.start();
}

void Site::kill(Host& host) {
  host.place.set_enabled(false);
  if (!host.runs()) return;
  world_.line("KILL ", host.label());
  host.is_exiting = true;
  host.place.crash();
}

void Site::stop(Host& host) {
  if (!host.runs()) return;
  host.place.set_enabled(false);
  host.is_exiting = true;
  host.place.stop();
  wait_until([&] { return !host.runs(); }, kGracePeriod);
  kill(host);
}

void Site::cut_power(Host& host) {
  host.has_power = false;
  host.place.set_enabled(false);
  host.place.lose_power(random_.one_in(2) ? Unsynced::kLost : Unsynced::kTorn);
}

void Site::publish(const Host& host, Duration delay) {
  if (!is_dns_name(host.options.address)) return;
  if (delay == Duration::zero()) return links_.set_dns(host.options.address, host.options.endpoint);
  ++stale_names_;
  world_.after(delay, [this, &host] {
    --stale_names_;
    if (std::ranges::count(in_use_, &host) == 0) return;
    world_.line("DNS leads to ", host.label());
    publish(host);
  });
}

void Site::set_dns_fails(bool fails) {
  if (fails != links_.dns_fails()) world_.line(fails ? "DNS fails" : "DNS answers again");
  links_.set_dns_fails(fails);
}

void Site::cut_off(Host& host) {
  world_.line("CUT OFF ", host.label());
  host.is_cut_off = is_partitioned_ = true;
}

void Site::repair_network() {
  set_dns_fails(false);
  if (std::exchange(is_partitioned_, false)) world_.line("MEND");
  for (Host& host : hosts_) host.is_cut_off = false;
}

bool Site::is_network_sound() const {
  return !is_partitioned_ && stale_names_ == 0 && !links_.dns_fails();
}

bool Site::wait_until(const std::function<bool()>& condition, Duration limit) {
  const WorldTime end = world_.now() + limit;
  while (!condition()) {
    if (world_.failed() || world_.now() >= end) return false;
    wait(std::chrono::milliseconds(100));
  }
  return true;
}

std::string Site::describe_hosts() const {
  std::string text;
  for (const Host* const host : in_use_) {
    text += "\n    " + host->label() + ": ";
    if (!host->runs()) {
      text += "stopped";
      continue;
    }
    const NodeStatus status = host->place.status();
    text += std::string(health_name(status.health)) + ", leader " + status.leader + ", term " +
            std::to_string(status.term) + ", " + std::to_string(status.voters) + " voters of " +
            std::to_string(status.members);
    for (const HealthReason& reason : status.reasons) {
      text += "\n      " + std::string(health_code_name(reason.code)) + ": " + reason.text;
    }
  }
  return text;
}

}  // namespace ram::sim::copies
