#include "sim/small/pair_checker.h"

#include <algorithm>
#include <chrono>
#include <iterator>

namespace ram::sim::small {
namespace {

using consensus::Configuration;
using consensus::Role;
using consensus::Server;

constexpr Duration kHealWithin = std::chrono::seconds(10);
// For the state no-quorum, or for a dial, and then for the survey.
constexpr Duration kHealTakes = std::chrono::milliseconds(3'500);
constexpr Duration kSecondVoteWithin = std::chrono::seconds(8);

bool votes_in(const Configuration& members, NodeId id) {
  const Server* const server = members.find(id);
  return server != nullptr && server->role == Role::kVoter;
}

}  // namespace

std::string PairChecker::why_no_heal(const Process& process) const {
  const consensus::Replica& replica = *process.replica();
  if (replica.latest().voters() != 2 || !process.is_voter()) return "it is not one of two voters";
  if (replica.committed().voters() > 2) return "its latest configuration is not committed";
  if (replica.installing()) return "it is installing a snapshot";
  for (const Server& server : replica.latest().servers) {
    const Process& member = site_.owner_of(server.id);
    if (server.role != Role::kVoter && member.may_vote()) return "a third member may vote";
    if (server.role == Role::kVoter && member.options.is_unmarked) return "a voter lacks the mark";
  }
  return {};
}

NodeId PairChecker::partner_of(const Process& process) {
  for (const Server& server : process.replica()->latest().servers) {
    if (server.role == Role::kVoter && server.id != process.place.id()) return server.id;
  }
  return {};
}

// ---- safety ----

void PairChecker::on_pass(Process& process) {
  const consensus::Replica* const replica = process.replica();
  if (replica == nullptr) return;
  joined_.try_emplace(process.place.id(), site_.world().now());
  Seen& seen = seen_[process.place.id()];
  if (seen.cluster && seen.cluster != process.cluster()) check_heal(process, seen);
  seen = {process.cluster(), why_no_heal(process), partner_of(process)};

  Cluster& cluster = clusters_[process.cluster()];
  cluster.commit = std::max(cluster.commit, replica->commit());
  if (replica->committed_configuration_index() > cluster.members_index && !replica->installing()) {
    cluster.members_index = replica->committed_configuration_index();
    on_committed(cluster, replica->committed());
  }
  if (cluster.was_healed && replica->is_leader()) {
    site_.world().fail("two clusters serve: " + process.label() + " leads one that was healed");
  }
  check_complete(process.cluster(), cluster);
}

void PairChecker::check_complete(ClusterId id, const Cluster& cluster) {
  for (const Process* const voter : site_.living()) {
    if (voter->cluster() != id || voter->stopped || voter->replica()->last() >= cluster.commit ||
        !why_no_heal(*voter).empty()) {
      continue;
    }
    site_.world().fail(voter->label() + " is one of a pair, and its partner has committed entry " +
                       std::to_string(cluster.commit.value) + " without it");
  }
}

void PairChecker::check_heal(const Process& process, const Seen& before) {
  World& world = site_.world();
  world.line("HEAL at ", process.label());
  ++counters_.heals;
  Cluster& lost = clusters_.at(before.cluster);
  lost.was_healed = true;
  clusters_[process.cluster()].last_vote = lost.last_vote;
  for (const Server& server : lost.members.servers) {
    if (server.role != Role::kVoter) continue;
    clusters_[process.cluster()].last_vote[site_.owner_of(server.id).options.name] = world.now();
  }
  const std::string heals = process.label() + " heals, although ";
  // The second vote need not be committed yet.
  const bool is_in_pair = lost.members.voters() == 2 && votes_in(lost.members, process.place.id());
  const bool is_in_new_pair =
      lost.members.voters() == 1 && lost.members.find(process.place.id()) != nullptr;
  if (!is_in_pair && !is_in_new_pair) {
    world.fail(heals + "the cluster has committed other voters");
  }
  if (const Process* const partner = site_.find(before.partner)) {
    world.fail(heals + "the other voter lives: " + partner->label());
  }
  for (const Process* const other : site_.living()) {
    if (other->cluster() != before.cluster) continue;
    if (other->place.gate().take_lease() > other->place.clock().now()) {
      world.fail(heals + other->label() + " still has a read lease");
    }
  }
  if (!before.why_no_heal.empty()) world.fail(heals + before.why_no_heal);
  if (before.partner && !site_.has_restarted(before.partner)) {
    world.fail(heals + "the other voter has not restarted under its name and IP address");
  }
}

void PairChecker::on_committed(Cluster& cluster, const Configuration& members) {
  const Configuration before = std::exchange(cluster.members, members);
  cluster.changed = site_.world().now();
  size_t candidates = 0;
  bool is_voter_stopping = false;
  for (const Server& server : before.servers) {
    const Process& member = site_.owner_of(server.id);
    candidates += member.may_vote() ? 1 : 0;
    if (server.role != Role::kVoter) continue;
    cluster.last_vote[member.options.name] = site_.world().now();
    is_voter_stopping |= member.stopped.has_value();
  }
  if (before.voters() != 1 || members.voters() != 2 || candidates != 2 || is_voter_stopping) return;
  for (const Server& server : members.servers) {
    // A node can learn of two changes at once.
    if (before.find(server.id) == nullptr && site_.owner_of(server.id).may_vote()) return;
  }
  for (const Server& server : members.servers) {
    const Process& voter = site_.owner_of(server.id);
    if (server.role != Role::kVoter || cluster.last_vote.contains(voter.options.name)) continue;
    site_.world().fail(voter.label() + " gets the second vote, although no voter had its name");
  }
  ++counters_.second_votes;
}

// ---- progress ----

void PairChecker::on_tick() {
  for (const Process* const process : site_.living()) {
    if (process->replica() == nullptr) continue;
    if (has_lost_partner(*process)) lost_partners_[process->place.id()] = partner_of(*process);
    check_serves_in_time(*process);
    if (process->replica()->is_leader()) check_second_vote(*process);
  }
}

void PairChecker::on_stop(Process& process) {
  if (process.replica() != nullptr && has_lost_partner(process)) {
    stopped_after_loss_.insert(process.number());
  }
}

void PairChecker::on_end(Process& process) {
  const auto since = healable_since_.find(process.number());
  if (since == healable_since_.end()) return;
  const WorldTime healable = since->second;
  healable_since_.erase(since);
  if (!process.stopped || site_.last_fault() > *process.stopped) return;
  if (site_.world().now() - healable < kHealTakes) return;
  site_.world().fail("the stop of " + process.label() +
                     " loses the last copy, although the pair could have healed in time");
}

// It is one of a pair, and has received the last frames of its dead partner.
bool PairChecker::has_lost_partner(const Process& process) const {
  return process.runs() && why_no_heal(process).empty() &&
         site_.owner_of(partner_of(process)).exited <= site_.world().now() - kLastFramesArrive &&
         process.place.resumed_at() <= site_.world().now() - kLastFramesArrive;
}

bool PairChecker::must_heal(const Process& process) const {
  if (process.stopped && !stopped_after_loss_.contains(process.number())) return false;
  const auto lost = lost_partners_.find(process.place.id());
  const bool was_in_pair = lost != lost_partners_.end() && lost->second == partner_of(process);
  return (was_in_pair || why_no_heal(process).empty()) && is_partner_restarted(process);
}

bool PairChecker::is_partner_restarted(const Process& process) const {
  const NodeId partner = partner_of(process);
  if (site_.find(partner) != nullptr || !site_.links().has_reached(process, partner)) return false;
  const Process& dead = site_.owner_of(partner);
  return std::ranges::any_of(site_.living(), [&](const Process* next) {
    if (next->options.name != dead.options.name || next->options.ip != dead.options.ip)
      return false;
    const bool asks = next->lists(process) && !next->stopped &&
                      (next->is_fresh() || next->cluster() == process.cluster());
    return asks && site_.are_connected(process, *next) &&
           (next->endpoint == dead.endpoint || site_.links().would_refuse(process, dead.endpoint));
  });
}

void PairChecker::check_serves_in_time(const Process& process) {
  const WorldTime now = site_.world().now();
  if (must_heal(process)) {
    if (now - healable_since_.try_emplace(process.number(), now).first->second < kHealWithin)
      return;
    return site_.world().fail(process.label() +
                              " does not serve 10 s after its partner's restart; it waits for: " +
                              process.place.status().waiting_for);
  }
  const auto since = healable_since_.find(process.number());
  if (since == healable_since_.end()) return;
  const Duration took = now - since->second;
  if (process.replica()->latest().voters() == 1 && process.runs() && !process.stopped) {
    if (!process.serves()) {
      if (took < kHealWithin) return;
      return site_.world().fail(process.label() + " does not serve after its heal");
    }
    ++counters_.pairs_served;
    counters_.pair_ms += static_cast<uint64_t>(took / std::chrono::milliseconds(1));
    const auto second = static_cast<size_t>(took / std::chrono::seconds(1));
    ++counters_.pairs_by_second[std::min(second, std::size(counters_.pairs_by_second) - 1)];
  }
  healable_since_.erase(since);
}

void PairChecker::check_second_vote(const Process& leader) {
  const WorldTime now = site_.world().now();
  const Cluster& cluster = clusters_[leader.cluster()];
  const Configuration& members = leader.replica()->latest();
  if (members.voters() != 1 || site_.calm_for() < kSecondVoteWithin) return;
  // The standby's time begins with the commit of its admission.
  if (members != cluster.members) return;
  // Beside a dead standby that may vote, two voters could not heal, and would be worse than one.
  const auto may_vote = [this](const Server& one) { return site_.owner_of(one.id).may_vote(); };
  if (std::ranges::count_if(members.servers, may_vote) != 2) return;
  for (const Server& server : members.servers) {
    const Process* const standby = site_.find(server.id);
    if (standby == nullptr || standby == &leader || !standby->may_vote()) continue;
    if (leader.options.is_unmarked || standby->options.is_unmarked) continue;
    const auto voted = cluster.last_vote.find(standby->options.name);
    if (voted == cluster.last_vote.end() || now - voted->second >= site_.swarm().evict_after ||
        now - cluster.changed < kSecondVoteWithin || standby->replica()->installing()) {
      continue;
    }
    // The data has no record of former voters, so the leader must have seen that one.
    if (voted->second < joined_.at(leader.place.id()) + std::chrono::milliseconds(100)) continue;
    site_.world().fail(standby->label() + " gets no second vote, although a voter had its name");
  }
}

}  // namespace ram::sim::small
