#include "sim/checkers/claims.h"

#include <algorithm>

#include "consensus/entry_log.h"
#include "lease/follower_lease.h"
#include "node/peer/member_description.h"

namespace ram::sim {

namespace {

// Clocks of different rates are compared in whole nanoseconds.
constexpr Duration kRounding = std::chrono::microseconds(1);

std::string index_text(LogIndex index) {
  return std::to_string(index.value);
}

// Whether its entry `index`, which is `term`'s, is there to be read or to become visible.
bool in_hand(const node::NodeCore& core, LogIndex index, Term term) {
  if (index <= core.applied()) return true;
  const consensus::Replica& replica = *core.replica();
  const consensus::EntryLog& log = replica.log();
  if (replica.installing() || log.offset() > core.applied() || !log.has(index)) return false;
  return !term || log.at(index).term == term;
}

// Whether `leader` has accepted the process at `place`, and no other one runs under its member id.
bool is_only_incarnation(const Place& place, const consensus::Replica& leader,
                         const Places& places) {
  return node::find_incarnation(leader.latest(), place.id()) != nullptr &&
         std::ranges::count_if(places, [&](const auto& other) {
           return other->lives() && other->member() == place.member();
         }) == 1;
}

}  // namespace

void Claims::look(WorldTime now, Tick tick, const Place& place) {
  const node::NodeCore& core = place.core();
  if (core.replica() == nullptr) return;
  std::vector<Visible>& visible = visible_[core.cluster()];
  if (visible.empty() || core.applied() > visible.back().index) {
    visible.push_back({now, tick, core.applied(), core.replica()->term_at(core.applied()),
                       core.reporter().digest().revision});
    for (const auto& other : places_) {
      if (other->lives()) check_memory(now, *other);
    }
  } else {
    check_memory(now, place);
  }
  if (core.replica()->is_leader()) check_counted(place);
}

const Claims::Visible* Claims::claimed_by(WorldTime now, const Place& place) const {
  const node::NodeCore& core = place.core();
  const auto found = visible_.find(core.cluster());
  if (core.replica() == nullptr || found == visible_.end()) return nullptr;
  const std::vector<Visible>& visible = found->second;
  const Instant clock = place.clock().now();
  const bool leased = place.gate().take_lease() > clock;
  // After a pause that its clock has missed, its times no longer tell when something was.
  if (place.was_frozen() && !leased) return nullptr;
  // A pause could end now, so a lease must hold throughout. Only a host clock needs some time to
  // show the pause.
  if (place.clock().is_stopped() && place.machine().kind().device == ClockDevice::kHostClock) {
    return nullptr;
  }
  const Instant until = leased ? clock : core.node().has_all_until(clock);
  if (until == lease::kNoLease) return nullptr;
  const WorldTime when = leased ? now : place.clock().shown_at(until) - kRounding;
  const auto later =
      std::upper_bound(visible.begin(), visible.end(), when,
                       [](WorldTime time, const Visible& each) { return time < each.since; });
  return later == visible.begin() ? nullptr : &*std::prev(later);
}

void Claims::check_memory(WorldTime now, const Place& place) {
  const Visible* claimed = claimed_by(now, place);
  const node::NodeCore& core = place.core();
  if (claimed == nullptr || in_hand(core, claimed->index, claimed->term)) return;
  const bool leased = place.gate().take_lease() > place.clock().now();
  fail_(place.name() + (leased ? " has a lease" : " claims to have all of a time before") +
        ", and has not the entry " + index_text(claimed->index) +
        ", which was visible: it applied " + index_text(core.applied()) +
        ", and its log ends with " + index_text(core.replica()->last()));
}

Claims::Kept Claims::kept(WorldTime now, const std::vector<const Place*>& survivors) const {
  Kept kept;
  for (const Place* survivor : survivors) {
    kept.index = std::max(kept.index, survivor->core().applied());
    if (const Visible* claimed = claimed_by(now, *survivor)) {
      kept.index = std::max(kept.index, claimed->index);
    }
  }
  for (const Visible& visible : visible_.at(survivors.front()->core().cluster())) {
    if (visible.index > kept.index) break;
    kept.revision = visible.revision;
    kept.until = visible.tick;
  }
  return kept;
}

void Claims::check_counted(const Place& leader) {
  const consensus::Replica& counts = *leader.core().replica();
  for (const auto& place : places_) {
    if (place.get() == &leader || !place->lives() || place->core().replica() == nullptr) continue;
    const consensus::Replica& replica = *place->core().replica();
    if (replica.term() != counts.term()) continue;
    if (place->core().cluster() != leader.core().cluster()) continue;
    if (copied_.contains(place->member()) && !is_only_incarnation(*place, counts, places_))
      continue;
    const LogIndex match = counts.match(place->member());
    const Term here = replica.term_at(match), there = counts.term_at(match);
    if (match <= replica.last() && (!here || !there || here == there)) continue;
    fail_(leader.name() + ", which leads, counts " + place->name() +
          " as having the entries up to " + index_text(match) +
          ", and it has not: its log ends with " + index_text(replica.last()));
  }
}

}  // namespace ram::sim
