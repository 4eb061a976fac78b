#include "sim/copies/copy_checker.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "node/peer/member_description.h"
#include "node/persistence/persistence.h"

namespace ram::sim::copies {
namespace {

constexpr Duration kLookInterval = std::chrono::milliseconds(200);
// For a restarted clone to find its mark.
constexpr Duration kLoadingTime = std::chrono::seconds(2);

bool has_member_at(const consensus::Configuration& members, const std::string& address) {
  return std::ranges::any_of(members.servers, [&](const consensus::Server& server) {
    const auto member = node::decode_description(server.description);
    return member && member->address == address;
  });
}

const node::Found& found_at(const Host& host) {
  return host.place.core().node().persistence()->found();
}

}  // namespace

bool has_lost_its_bars(const Host& host) {
  if (!host.runs()) return false;
  return has_member_at(
      host.replica() != nullptr ? host.replica()->latest() : found_at(host).members,
      host.options.address);
}

CopyChecker::CopyChecker(Site& site, Verdict& verdict) : site_(site), verdict_(verdict) {
  tick();
}

void CopyChecker::tick() {
  look();
  site_.world().after(kLookInterval, [this] { tick(); });
}

void CopyChecker::look() {
  for (Host* const host : site_.copies()) {
    if (!host->runs() || verdict_.is_excused()) continue;
    host->copy->is_barred ? look_at_barred(*host) : look_at_claimant(*host);
    check_membership(*host);
  }
}

// Two standbys do not hear each other. The original itself can refuse only a process that dials it
// under its own name and address.
bool CopyChecker::is_witness(const Host& witness, const Host& host) const {
  if (!witness.is_active() || !host.dialled.contains(witness.number())) return false;
  if (!site_.is_network_sound()) return false;
  if (host.copy->is_barred) {
    return witness.place.core().node().follows_log(witness.place.clock().now());
  }
  const Host* const original = site_.original_named(host.copy->original);
  if (original == nullptr || !original->is_active()) return false;
  if (original->replica()->id() != host.copy->member) return false;
  if (&witness == original) return host.options.address == original->options.address;
  // Links need time to come up after a partition. Once a watch has begun, a silence is no excuse.
  if (!host.copy->watched_since.contains(witness.number())) {
    const node::LocalNode& node = witness.place.core().node();
    const std::optional<Instant> heard = node.peers().last_heard(host.copy->member);
    if (!heard || witness.place.clock().now() - *heard >= node.timeouts().silence) return false;
    // It may have heard the copy instead.
    if (node.peers().address_of(host.copy->member) != original->options.address) return false;
  }
  return witness.is_voter() || original->is_voter();
}

Duration CopyChecker::watch(Host& host) const {
  const WorldTime now = site_.world().now();
  WorldTime earliest = now;
  std::map<size_t, WorldTime> watched_since;
  for (const Host* const witness : site_.originals()) {
    if (!is_witness(*witness, host)) continue;
    const auto before = host.copy->watched_since.find(witness->number());
    const bool continues =
        before != host.copy->watched_since.end() && before->second >= witness->started;
    earliest =
        std::min(earliest, watched_since[witness->number()] = continues ? before->second : now);
  }
  host.copy->watched_since = std::move(watched_since);
  return now - earliest;
}

// It must report `copy` if the originals have had a leader since its start, and its list has none.
void CopyChecker::look_at_barred(Host& host) {
  Copy& copy = *host.copy;
  const consensus::Configuration& stored = found_at(host).members;
  if (has_member_at(stored, host.options.address)) {
    const Hosts originals = site_.originals();
    if (std::ranges::any_of(originals, [&](const Host* original) {
          return has_member_at(stored, original->options.address);
        })) {
      verdict_.excuse(host.label() + " has restarted as a drill, and lists an original");
    }
    return;
  }
  const Duration watched = watch(host);
  const Hosts others = site_.copies();
  const bool has_drill = std::ranges::any_of(others, [&](const Host* other) {
    return other != &host && other->copy->is_barred && other->replica() != nullptr;
  });
  const bool is_watched_from_start = site_.world().now() - watched <= host.started + kLookInterval;
  if (copy.must_know || watched < kReportTime || !is_watched_from_start) return;
  copy.must_know = true;
  if (has_drill) return;
  verdict_.count(Event::kCopyBarred);
  check_report(host);
}

void CopyChecker::look_at_claimant(Host& host) {
  Copy& copy = *host.copy;
  // Its list asks for that. If it has the name of its original, it waits until that one stops.
  copy.may_join |= copy.has_new_address && copy.lists_cluster;
  if (copy.was_exposed && !copy.has_new_address) {
    if (site_.world().now() >= host.started + kLoadingTime) check_report(host);
    return;
  }
  const Duration watched = watch(host);
  if (watched >= kExposureTime && !std::exchange(copy.was_exposed, true)) {
    site_.world().line("EXPOSED is ", host.label());
    verdict_.count(Event::kCopyExposed);
  }
  copy.must_know |= watched >= kReportTime;
  if (copy.must_know) {
    if (!copy.may_join) check_report(host);
    return;
  }
  const Host* const original = site_.original_named(copy.original);
  if (original != nullptr && original->is_active() && site_.is_network_sound()) {
    const Hosts originals = site_.originals();
    const bool has_called_others = std::ranges::any_of(originals, [&](const Host* other) {
      return other != original && other->runs() && host.dialled.contains(other->number());
    });
    if (!has_called_others || !copy.watched_since.empty()) return;
  }
  // An exposed copy has given up its member id, so it can lose no write.
  copy.may_join = true;
  if (!copy.was_exposed) {
    verdict_.excuse(host.label() + " runs, and no member that it reaches hears its original");
  }
}

void CopyChecker::check_report(Host& host) {
  const NodeStatus status = host.place.status();
  if (!reports(status, HealthCode::kCopy) && !verdict_.has(Fault::kUnreportedCopy)) {
    verdict_.report(Fault::kUnreportedCopy, "the cluster can know " + host.label() +
                                                ", which does not report `copy`" +
                                                site_.describe_hosts());
  }
  if (status.leader.empty()) return;
  const node::LocalNode& node = host.place.core().node();
  const std::string address =
      node.leads() ? host.options.address : node.peers().address_of(node.leader());
  for (const Host* const original : site_.originals()) {
    if (original->options.address != address) continue;
    verdict_.report(Fault::kLeaderNamed,
                    host.label() + " names the original at " + address + " as its leader");
  }
}

// A copy that has rightly joined as a new member is the original of its name from then on.
void CopyChecker::check_membership(Host& host) {
  // The copy may be the leader by now.
  const auto lists_it = [&](const Host* original) {
    return original->replica() != nullptr &&
           node::find_incarnation(original->replica()->latest(), host.place.id()) != nullptr;
  };
  if (host.replica() == nullptr || std::ranges::none_of(site_.originals(), lists_it)) return;
  if (!host.copy->may_join || host.replica()->id() == host.copy->member) {
    return verdict_.report(Fault::kCopyGotIn, host.label() + " gets into its original's cluster");
  }
  site_.world().line("ADMITTED is ", host.label());
  if (Host* const replaced = site_.original_named(host.options.name)) site_.retire(*replaced);
  host.copy.reset();
}

}  // namespace ram::sim::copies
