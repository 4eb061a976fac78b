#include "sim/shards/deployment.h"

#include <algorithm>
#include <sstream>

#include "node/peer/member_description.h"
#include "node/reads/read_path.h"

namespace ram::sim {
namespace {

constexpr const char* kShardStepNames[] = {"INIT",   "STOP",   "FORK",  "GRANT",  "START",
                                           "FINISH", "CANCEL", "DOUBT", "REPAIR", "REWRITE"};

ShardStep step_between(ShardState before, ShardState after, bool is_first_row) {
  using enum ShardState;
  if (before == after) return ShardStep::kRewrite;
  if (after == kDoubt) return ShardStep::kDoubt;
  if (after == kStopped) return ShardStep::kStop;
  if (after == kGranted) return ShardStep::kGrant;
  if (before == kStopped) return ShardStep::kCancel;
  if (before == kGranted) return ShardStep::kFinish;
  if (before == kWaiting) return ShardStep::kStart;
  if (before == kNone && after == kWaiting) return ShardStep::kFork;
  return is_first_row ? ShardStep::kInit : ShardStep::kRepair;
}

}  // namespace

Deployment::Deployment(World& world, const Swarm& swarm, Places& places, OnStep on_step)
    : world_(world), swarm_(swarm), places_(places), on_step_(std::move(on_step)) {}

void Deployment::look(Place& place) {
  const node::NodeCore& core = place.core();
  if (core.replica() == nullptr || core.shards() == nullptr || core.membership().needs_successor())
    return;
  const auto [found, is_new] = clusters_.try_emplace(core.cluster());
  Cluster& cluster = found->second;
  if (is_new) {
    const std::optional<ShardSelf>& self = core.shards()->self;
    cluster.id = core.cluster();
    cluster.shard = self ? shard_named(self->name) : shard_of(place);
    cluster.age = clusters_.size();
    agreements_.try_emplace(
        cluster.id, [this](const std::string& why) { world_.fail(why); },
        [this](uint64_t word) { world_.trace().note(word); });
  }
  agreements_.at(cluster.id).look(place.id(), core);
  if (core.applied() > cluster.applied) follow(place, cluster);
  check_lease(place);
}

void Deployment::forget(const Place& place) {
  for (auto& [id, agreement] : agreements_) agreement.forget(place.id());
}

void Deployment::follow(Place& place, Cluster& cluster) {
  const ShardTable& table = *place.core().shards();
  const ServedSlots served = place.slot().current().served_slots();
  cluster.applied = place.core().applied();
  if (table.self_revision == cluster.self_revision && served == cluster.served) return;
  const ShardStep step = step_between(cluster.served.state, served.state, counts_.empty());
  if (step == ShardStep::kDoubt) cluster.before_doubt = cluster.serves();
  if (step == ShardStep::kRepair && served.range.size() < cluster.before_doubt.size()) {
    world_.fail("a repair takes slots from " + place.name() + ", which has their last writes");
  }
  cluster.self = table.self;
  cluster.self_revision = table.self_revision;
  cluster.served = served;
  ++counts_[{cluster.shard, step}];
  world_.line(kShardStepNames[static_cast<size_t>(step)], " of shard ",
              swarm_.shards[cluster.shard].name, " at ", place.name(), ", index ",
              cluster.applied.value, ": it serves ", served.range.first, " to ", served.range.end);
  for (auto& [id, child] : clusters_) {
    if (swarm_.shards[child.shard].parent != cluster.shard) continue;
    if (step == ShardStep::kRepair) child.is_granted = false;
    if (step == ShardStep::kGrant && table.self && table.self->split) {
      child.is_granted = table.self->split->id == id;
    }
  }
  if (step == ShardStep::kDoubt && !allows_doubt_) {
    world_.fail(place.name() + " is in doubt, although no shard has lost its quorum");
  }
  check_overlap(cluster);
  for (const auto& other : places_) check_lease(*other);
  on_step_(place, cluster, step);
}

void Deployment::check_overlap(const Cluster& cluster) {
  for (const auto& [id, other] : clusters_) {
    const SlotRange both{std::max(cluster.serves().first, other.serves().first),
                         std::min(cluster.serves().end, other.serves().end)};
    if (id == cluster.id || both.empty() || allows_overlap_) continue;
    world_.fail("the shards " + swarm_.shards[cluster.shard].name + " and " +
                swarm_.shards[other.shard].name + " both serve slot " + std::to_string(both.first));
  }
}

void Deployment::check_lease(const Place& place) {
  const Cluster* const cluster = cluster_at(place);
  if (cluster == nullptr) return;
  const store::Store& store = place.slot().current();
  if (store.served_slots().range.size() <= cluster->served.range.size()) return;
  if (place.core().applied() > cluster->applied) return;  // its pass has not ended
  node::LocalRead read(place.gate());
  read.touches(store.key("any").hash);
  if (read.holds(place.clock().now()) && read.ready()) {
    world_.fail(place.name() + " may read slots that its shard no longer serves");
  }
}

std::span<const std::unique_ptr<Place>> Deployment::places_of(size_t shard) const {
  return std::span(places_).subspan(swarm_.shards[shard].first_place, swarm_.shards[shard].nodes);
}

size_t Deployment::shard_of(const Place& place) const {
  size_t shard = 0;
  while (!swarm_.shards.at(shard).has_place(place.number())) ++shard;
  return shard;
}

size_t Deployment::shard_named(const std::string& name) const {
  size_t shard = 0;
  while (swarm_.shards.at(shard).name != name) ++shard;
  return shard;
}

const Deployment::Cluster* Deployment::cluster_at(const Place& place) const {
  if (!place.lives() || place.core().replica() == nullptr ||
      place.core().membership().needs_successor())
    return nullptr;
  const auto found = clusters_.find(place.core().cluster());
  return found == clusters_.end() ? nullptr : &found->second;
}

const ShardSelf* Deployment::self_at(const Place& place) const {
  const Cluster* const cluster = cluster_at(place);
  if (cluster == nullptr || cluster->shard != shard_of(place)) return nullptr;
  const std::optional<ShardSelf>& self = place.core().shards()->self;
  return self ? &*self : nullptr;
}

const Deployment::Cluster* Deployment::newest(size_t shard) const {
  const Cluster* best = nullptr;
  for (const auto& [id, cluster] : clusters_) {
    if (cluster.shard == shard && (best == nullptr || cluster.age > best->age)) best = &cluster;
  }
  return best == nullptr || best->is_lost ? nullptr : best;
}

Place* Deployment::leader(size_t shard) const {
  const Cluster* const cluster = newest(shard);
  Place* best = nullptr;
  for (const auto& place : places_) {
    if (cluster == nullptr || cluster_at(*place) != cluster) continue;
    const consensus::Replica& replica = *place->core().replica();
    if (!replica.is_leader()) continue;
    if (best == nullptr || best->core().replica()->term() < replica.term()) best = place.get();
  }
  return best;
}

const Deployment::Cluster* Deployment::serving(uint16_t slot) const {
  for (const auto& [id, cluster] : clusters_) {
    if (cluster.serves().contains(slot)) return &cluster;
  }
  return nullptr;
}

uint64_t Deployment::count(size_t shard, ShardStep step) const {
  const auto found = counts_.find({shard, step});
  return found == counts_.end() ? 0 : found->second;
}

void Deployment::lose(size_t shard) {
  allows_doubt_ = true;
  for (auto& [id, cluster] : clusters_) cluster.is_lost |= cluster.shard == shard;
}

std::string Deployment::unsettled() const {
  for (const auto& place : places_) {
    if (const std::string why = unsettled(*place); !why.empty()) return place->name() + why;
  }
  return {};
}

std::string Deployment::unsettled(const Place& place) const {
  const size_t shard = shard_of(place);
  const ShardSelf* const self = self_at(place);
  if (self == nullptr || cluster_at(place) != newest(shard)) return " is not in its shard";
  const ServedSlots expected{swarm_.shards[shard].range, ShardState::kServing};
  if (place.slot().current().served_slots() != expected) return " does not serve its range";
  if (self->unswept) return " has not been swept";
  const node::NodeCore& core = place.core();
  const consensus::Configuration& members = core.replica()->committed();
  if (members.servers.size() != swarm_.shards[shard].nodes || core.replica()->latest() != members ||
      members.find(place.member()) == nullptr) {
    return " has other members";
  }
  if (members.servers.size() >= 3 && members.voters() < 3) return " has too few voters";
  if (place.has_disk() &&
      (!place.disk().member() || !node::has_disk(members.find(place.member())->description))) {
    return " does not use its disk";
  }
  for (size_t other = 0; other < size(); ++other) {
    if (other == shard) continue;
    const ShardRow* const row = find_shard(core.shards()->map, swarm_.shards[other].name);
    const Place* const leads = leader(other);
    if (row == nullptr || leads == nullptr || row->leader != leads->member() ||
        row->cluster != leads->core().cluster() || row->first != swarm_.shards[other].range.first ||
        row->members.size() != swarm_.shards[other].nodes ||
        std::ranges::count(row->members, leads->address(), &ShardMember::address) == 0) {
      return " has no current row of shard " + swarm_.shards[other].name;
    }
  }
  const bool is_ready = core.status(place.clock().now()).state == NodeState::kOk;
  return is_ready && !core.replica()->installing() ? "" : " is not ready";
}

std::string Deployment::describe() const {
  std::ostringstream text;
  for (const auto& place : places_) {
    text << "\n  " << place->name() << ":";
    if (const Cluster* const cluster = cluster_at(*place)) {
      const consensus::Replica& replica = *place->core().replica();
      text << (replica.is_leader() ? " leads " : " in ") << swarm_.shards[cluster->shard].name
           << "/" << cluster->age << ", "
           << shard_state_name(place->slot().current().served_slots().state) << ", applied "
           << place->core().applied().value << ", " << replica.latest().voters() << " of "
           << replica.latest().servers.size() << " vote";
    }
    text << " "
         << (place->lives() ? place->core().status(place->clock().now()).waiting_for : "down");
  }
  return text.str();
}

void Deployment::count(RunCounters& counters) const {
  for (size_t shard = 0; shard < size(); ++shard) {
    counters.splits += count(shard, ShardStep::kStop);
    counters.splits_cancelled += count(shard, ShardStep::kCancel);
    counters.shard_repairs += count(shard, ShardStep::kRepair);
  }
  for (const auto& [id, agreement] : agreements_) {
    counters.elections += agreement.counters().elections;
    counters.entries += agreement.counters().entries;
    counters.compactions += agreement.counters().compactions;
    counters.states_joined += agreement.counters().states_joined;
    counters.states_installed += agreement.counters().states_installed;
  }
}

}  // namespace ram::sim
