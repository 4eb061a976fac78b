#include "sim/copies/generator.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/peer/member_description.h"

namespace ram::sim::copies {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr size_t kNodesMax = 7;
// A link that was refused waits ten seconds, and a start waits five for a silent address.
constexpr Duration kEntryTimeMax = seconds(30);
constexpr Duration kExcusedEntryTimeMax = seconds(8);

bool is_in(const Host* host) {
  return host->is_active() && host->place.disk().member() == host->replica()->id() &&
         host->place.status().state == NodeState::kOk;
}

// The list that follows the first "--join " in the node's reasons, if it has addresses.
std::vector<std::string> advised_list(const Host& host) {
  constexpr std::string_view kOption = "--join ";
  if (!host.runs()) return {};
  for (const HealthReason& reason : host.place.status().reasons) {
    const std::string& text = reason.text;
    if (reason.code != HealthCode::kCopy) continue;
    for (size_t at = text.find(kOption); at != std::string::npos; at = text.find(kOption, at)) {
      at += kOption.size();
      std::vector<std::string> list;
      for (bool has_more = true; has_more; ++at) {
        const size_t end = std::min(text.find_first_of(",; `", at), text.size());
        const std::string address = text.substr(at, end - at);
        if (address.find(':') == std::string::npos) break;
        list.push_back(address);
        at = end;
        has_more = end < text.size() && text[end] == ',';
      }
      if (!list.empty()) return list;
    }
  }
  return {};
}

}  // namespace

Generator::Generator(Site& site, CopyChecker& checker, Verdict& verdict)
    : site_(site),
      checker_(checker),
      verdict_(verdict),
      random_(site.world().stream("generator")) {}

void Generator::bootstrap() {
  const Setup& setup = site_.setup();
  while (names_ < setup.may_vote + setup.non_voting) {
    const bool non_voting = names_ >= setup.may_vote;
    site_.publish(site_.add(new_launch("n" + std::to_string(++names_), non_voting)));
  }
  // A bootstrap needs an answer from every listed address, also from the node's own.
  Hosts behind_nat;
  for (Host* const host : site_.originals()) {
    host->options.join = cluster_list();
    if (std::exchange(host->options.is_behind_nat, false)) behind_nat.push_back(host);
  }
  settle("the bootstrap");
  for (Host* const host : behind_nat) host->options.is_behind_nat = true;
  take_backups();
}

void Generator::play_episode() {
  using Episode = void (Generator::*)();
  static constexpr Episode kHonest[] = {&Generator::restart_in_place,
                                        &Generator::restart_in_place,
                                        &Generator::restart_without_dns,
                                        &Generator::restart_without_dns,
                                        &Generator::move_one,
                                        &Generator::move_one,
                                        &Generator::move_all,
                                        &Generator::move_with_stray_list,
                                        &Generator::repair_disk,
                                        &Generator::change_members,
                                        &Generator::change_members,
                                        &Generator::suffer_outage};
  wait_up_to(seconds(2));
  if (site_.setup().is_reckless && random_.one_in(4)) return roll_back();
  if (random_.one_in(3)) return start_copies();
  if (!site_.setup().is_reckless) retire_unexposed_copies();
  // The other episodes assume a healthy cluster, in which no copy waits for a node's place.
  for (Host* const host : site_.copies()) {
    if (host->copy->may_join) site_.retire(*host);
  }
  if (!is_whole()) return suffer_outage();
  (this->*kHonest[random_.below(std::size(kHonest))])();
}

// ---- honest restarts ----

void Generator::restart_in_place() {
  const Hosts hosts = some_of(site_.originals());
  const bool is_power_cut = random_.one_in(2);
  for (Host* const host : hosts) is_power_cut ? site_.cut_power(*host) : take_down(*host);
  if (random_.one_in(2)) wait_up_to(seconds(4));
  for (Host* const host : hosts) site_.start(*host);
  disturb({});
  expect_in(is_power_cut ? Event::kPowerCut : Event::kRestartInPlace, "a restart in place");
}

// The others dial where they have last reached it, and it answers where they connect from.
void Generator::restart_without_dns() {
  const Hosts hosts = site_.originals();
  Host& host = any_original();
  const auto needs_dns = [](const Host* other) { return other->options.is_behind_nat; };
  if (!site_.setup().has_dns_names || std::ranges::any_of(hosts, needs_dns)) return move_one();
  site_.set_dns_fails(true);
  take_down(host);
  wait_up_to(seconds(3));
  site_.start(host);
  if (!site_.wait_until([&] { return is_in(&host); }, kEntryTimeMax)) {
    verdict_.report(Fault::kHonestNodeOut, "an honest node stays out while DNS fails: " +
                                               host.label() + site_.describe_hosts());
  }
  expect_in(Event::kRestartWithoutDns, "a restart without DNS");
}

void Generator::move_one() {
  const bool keeps_name = site_.setup().has_dns_names && random_.one_in(2);
  const std::vector<std::string> old_list = cluster_list();
  Host& from = any_original();
  take_down(from);
  const Hosts others = shuffled(site_.originals());
  Host& host = move(from, keeps_name);
  const Host& other = *(others.front() != &from ? others.front() : others.back());
  const uint64_t list = &other == &from ? 0 : random_.below(4);
  if (list == 0) host.options.join = {};
  if (list == 1) host.options.join = old_list;
  if (list == 2) host.options.join = cluster_list();
  if (list == 3) {
    // No stored address, but another way to a member.
    const std::string alias = "alias" + std::to_string(host.number()) + ".test:7379";
    site_.links().set_dns(alias, other.options.endpoint);
    host.options.join = {is_dns_name(other.options.address) ? other.options.endpoint : alias};
  }
  const bool is_dns_stale = is_dns_name(host.options.address) && random_.one_in(2);
  site_.publish(host, is_dns_stale ? milliseconds(random_.between(1, 8'000)) : milliseconds(0));
  if (random_.one_in(2)) wait_up_to(seconds(4));
  site_.start(host);
  disturb({});
  expect_in(is_dns_stale ? Event::kMoveUnderStaleDns : Event::kMove, "a move");
}

void Generator::move_all() {
  const bool keeps_names = site_.setup().has_dns_names && random_.one_in(2);
  const Hosts hosts = shuffled(site_.originals());
  for (Host* const host : hosts) take_down(*host);
  for (Host* const from : hosts) {
    site_.publish(move(*from, keeps_names), random_.one_in(4) ? seconds(3) : seconds(0));
  }
  for (Host* const host : site_.originals()) {
    host->options.join = cluster_list();
    site_.start(*host);
    if (random_.one_in(2)) wait_up_to(seconds(3));
  }
  expect_in(Event::kMoveOfAll, "a move of all nodes");
}

// The one honest restart that needs an operator. Without a leader, nothing tells it from a drill.
void Generator::move_with_stray_list() {
  Host& from = any_original();
  if (from.is_voter() && from.replica()->latest().voters() < 3) return move_one();
  take_down(from);
  site_.wait(seconds(2));
  Host& host = move(from, /*keeps_name=*/false);
  host.options.join = {host.options.address, site_.new_endpoint()};
  site_.publish(host);
  site_.start(host);
  site_.wait_until([&] { return is_in(&host) || !advised_list(host).empty(); }, kEntryTimeMax);
  if (const std::vector<std::string> list = advised_list(host); !list.empty()) {
    site_.stop(host);
    host.options.join = list;
    return expect_in(Event::kAdviceFollowed, "a restart with the advised --join");
  }
  settle("a move with a list that leads nowhere, and no advice");
}

// Only a node that the others can do without loses its data.
void Generator::repair_disk() {
  Host& host = any_original();
  if (host.is_voter() && host.replica()->latest().voters() < 3) return restart_in_place();
  take_down(host);
  SimDisk& disk = host.place.disk();
  std::vector<std::string> files = disk.files();
  std::erase_if(files, [&](const std::string& name) { return disk.used_bytes(name) == 0; });
  const std::string& file = files[random_.below(files.size())];
  const uint64_t damage = random_.below(3);
  if (damage == 0) disk.wipe();
  if (damage == 1) disk.remove(file);
  if (damage == 2) disk.flip_bit(file, random_.below(disk.used_bytes(file)));
  host.options.join = cluster_list();
  wait_up_to(seconds(2));
  site_.start(host);
  expect_in(Event::kRepairedDisk, "the repair of a disk");
}

// ---- membership changes and outages ----

void Generator::change_members() {
  const size_t nodes = site_.originals().size();
  Host& host = any_original();
  const bool is_needed = host.is_voter() && host.replica()->latest().voters() < 3;
  if (is_needed || (nodes < kNodesMax && random_.one_in(2))) {
    Launch launch = new_launch("n" + std::to_string(++names_), random_.one_in(3));
    launch.join = cluster_list();
    Host& joiner = site_.add(std::move(launch));
    site_.publish(joiner);
    site_.start(joiner);
    disturb({&joiner});
  } else if (random_.one_in(2)) {
    site_.world().line("LEAVE ", host.label());
    host.place.set_enabled(false);
    host.place.deliver([](node::NodeCore& core, Instant) { core.membership().leave(); });
    site_.wait_until([&] { return !host.runs(); }, seconds(10));
    site_.retire(host);
  } else {
    // It returns with its directory, and joins as a new member.
    take_down(host);
    site_.wait(seconds(2));
    if (Host* const leader = site_.leader()) {
      site_.world().line("EVICT ", host.label());
      leader->place.deliver([name = host.options.name](node::NodeCore& core, Instant now) {
        core.operate(now, node::AdminKind::kEvict, name, now + seconds(2), [](const Status&) {});
      });
    }
    site_.wait(seconds(2));
  }
  expect_in(Event::kMembershipChange, "a membership change");
}

// Nodes fail one after the other, so their logs differ. Then they return in another order.
void Generator::suffer_outage() {
  const Hosts copies = site_.copies();
  if (std::ranges::any_of(copies, &Host::runs)) verdict_.count(Event::kOutageBesideCopy);
  const Hosts victims =
      random_.one_in(2) ? shuffled(site_.originals()) : some_of(site_.originals());
  const bool is_partition = random_.one_in(5);
  for (Host* const host : victims) {
    is_partition ? site_.cut_off(*host) : take_down(*host);
    checker_.look();
    if (host == victims.front() || random_.one_in(3)) wait_up_to(seconds(3));
  }
  for (Host* const copy : copies) {
    if (copy->copy && random_.one_in(3)) restart_copy(*copy);
  }
  for (Host* const host : random_.one_in(2) ? victims : shuffled(victims)) {
    site_.start(*host);
    if (host == victims.front() || random_.one_in(3)) wait_up_to(seconds(9));
  }
  settle("an outage");
}

// ---- steps ----

Launch Generator::new_launch(const std::string& name, bool non_voting) {
  const Setup& setup = site_.setup();
  Launch launch{.name = name, .endpoint = site_.new_endpoint(), .address = {}};
  const std::string host = name + "-" + launch.endpoint.substr(launch.endpoint.rfind('.') + 1);
  launch.address = setup.has_dns_names ? host : launch.endpoint;
  launch.non_voting = non_voting;
  launch.is_behind_nat = setup.has_nat && random_.one_in(2);
  if (setup.has_hosts_files) launch.own_view[launch.address] = launch.endpoint;
  return launch;
}

Host& Generator::move(Host& from, bool keeps_name) {
  Launch launch = new_launch(from.options.name, from.options.non_voting);
  if (keeps_name && is_dns_name(from.options.address)) {
    launch.address = from.options.address;
    if (!launch.own_view.empty()) launch.own_view = {{launch.address, launch.endpoint}};
  }
  site_.retire(from);
  from.has_power &= random_.one_in(2);
  Host& host = site_.add(std::move(launch));
  host.place.disk().restore(from.place.disk().copy());
  return host;
}

std::vector<std::string> Generator::cluster_list() const {
  std::vector<std::string> list;
  for (const Host* const host : site_.originals()) {
    if (!host->options.non_voting) list.push_back(host->options.address);
  }
  std::ranges::sort(list);
  return list;
}

void Generator::take_down(Host& host) {
  const uint64_t way = random_.below(3);
  if (way == 0) site_.kill(host);
  if (way == 1) site_.cut_power(host);
  if (way == 2) site_.stop(host);
}

void Generator::disturb(const Hosts& spared) {
  if (random_.one_in(2)) return;
  wait_up_to(random_.one_in(2) ? milliseconds(300) : milliseconds(3'000));
  Host& host = any_original();
  if (std::ranges::count(spared, &host) > 0 || !host.runs()) return;
  if (random_.one_in(4)) {
    host.place.deliver([](node::NodeCore& core, Instant now) {
      core.operate(now, node::AdminKind::kTransfer, "", now + seconds(1), [](const Status&) {});
    });
  } else if (spared.empty() && random_.one_in(3)) {
    site_.cut_off(host);
  } else {
    take_down(host);
  }
  wait_up_to(seconds(2));
  site_.start(host);
}

// All originals are in, and the leader counts on no other voter.
bool Generator::is_whole() const {
  const Hosts hosts = site_.originals();
  const Host* const leader = site_.leader();
  if (leader == nullptr || leader->replica()->changing()) return false;
  const consensus::Configuration& members = leader->replica()->committed();
  const auto agrees = [&](const Host* host) {
    if (!is_in(host) || host->replica()->latest() != members) return false;
    const consensus::Server* const self = members.find(host->replica()->id());
    return self != nullptr && node::has_disk(self->description);
  };
  return std::ranges::all_of(hosts, agrees) &&
         std::cmp_equal(std::ranges::count_if(hosts, &Host::is_voter), members.voters());
}

bool Generator::settle(const std::string& after) {
  site_.repair_network();
  for (Host* const host : site_.originals()) site_.start(*host);
  site_.wait_until([&] { return site_.is_network_sound(); }, kEntryTimeMax);
  const auto is_settled = [&] {
    return verdict_.is_excused()
               ? is_whole()
               : std::ranges::all_of(site_.originals(), is_in) && site_.leader() != nullptr;
  };
  if (site_.wait_until(is_settled, verdict_.is_excused() ? kExcusedEntryTimeMax : kEntryTimeMax)) {
    return true;
  }
  verdict_.report(Fault::kHonestNodeOut,
                  "an honest node stays out after " + after + site_.describe_hosts());
  return false;
}

void Generator::expect_in(Event event, const std::string& after) {
  const WorldTime recently = site_.world().now() - seconds(1);
  if (!settle(after) || verdict_.is_excused()) return;
  verdict_.count(event);
  for (const Host* const host : site_.originals()) {
    const bool has_resumed = host->place.core().node().starts() != 0;
    if (host->options.is_behind_nat && host->started >= recently && has_resumed) {
      verdict_.count(Event::kRestartBehindNat);
    }
  }
}

Hosts Generator::shuffled(Hosts hosts) {
  for (size_t left = hosts.size(); left > 1; --left) {
    std::swap(hosts[left - 1], hosts[random_.below(left)]);
  }
  return hosts;
}

Hosts Generator::some_of(Hosts hosts) {
  hosts = shuffled(std::move(hosts));
  hosts.resize(random_.between(1, hosts.size()));
  return hosts;
}

}  // namespace ram::sim::copies
