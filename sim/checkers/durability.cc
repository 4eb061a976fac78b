#include "sim/checkers/durability.h"

#include <algorithm>
#include <utility>

#include "store/reading.h"

namespace ram::sim {

std::string Durability::look(const Place& place) {
  if (swarm_.disks.empty() && !place.has_disk()) return {};
  Seen& seen = seen_[place.number()];
  if (seen.incarnation != place.id()) seen = {.incarnation = place.id()};
  std::string wrong = check_cluster(place, seen);
  if (wrong.empty() && place.has_disk()) wrong = check_start(place, seen);
  if (wrong.empty() && place.has_disk()) wrong = check_size(place, seen);
  // Plays also roll directories back, and clone them.
  if (swarm_.disk.is_unattended && place.core().membership().needs_successor() &&
      !place.core().membership().is_loading_again() && must_keep_id(place.disk())) {
    wrong = " gives up its id, although it is a member with an intact directory";
  }
  return wrong.empty() ? wrong : place.name() + wrong;
}

bool Durability::must_keep_id(const SimDisk& disk) {
  if (!disk.member()) return false;
  const Cluster& cluster = clusters_[disk.cluster()];
  return !cluster.was_recovered && cluster.members.find(disk.member()) != nullptr;
}

std::string Durability::check_start(const Place& place, Seen& seen) {
  using Start = node::DiskStatus::Start;
  if (seen.has_loaded) return {};
  const node::DiskStatus status = place.disk_status();
  if (status.is_loading || status.start == Start::kNone) return {};
  seen.has_loaded = true;
  if (status.start == Start::kResumed) ++resumes_;
  if (status.start == Start::kDamaged && !place.disk().was_harmed()) {
    return " takes an intact directory for a damaged one";
  }
  if (status.start == Start::kEmpty && must_keep_id(place.disk())) {
    return " had saved its id, and finds its directory empty";
  }
  return {};
}

std::string Durability::check_cluster(const Place& place, Seen& seen) {
  if (place.core().replica() == nullptr) return {};
  const ClusterId cluster = place.core().cluster();
  const auto [found, is_new] = clusters_.try_emplace(cluster);
  Cluster& known = found->second;
  if (!known.has_writes) known.has_writes = store::Reading(place.slot()).revision().value > 0;
  const consensus::Replica& replica = *place.core().replica();
  if (replica.committed_configuration_index() > known.members_since) {
    known.members_since = replica.committed_configuration_index();
    known.members = replica.committed();
  }
  // A running node changes its cluster only by a recovery.
  const ClusterId before = std::exchange(seen.cluster, cluster);
  if (before && before != cluster) clusters_[before].was_recovered = true;
  if (before || !is_new) return {};
  for (const auto& other : places_) {
    const ClusterId stored = other->disk().cluster();
    if (stored && stored != cluster && clusters_[stored].has_writes) {
      return " starts an empty cluster, although " + other->name() + " has data on its disk";
    }
  }
  return {};
}

std::string Durability::check_size(const Place& place, Seen& seen) {
  const SimDisk& disk = place.disk();
  // A disk that has moved keeps its name, and for the rest of the run the larger bound on its log.
  uint64_t& log_bytes = log_bytes_allowed_[place.name()];
  log_bytes = std::max<uint64_t>(log_bytes, swarm_.limits[place.number()].snapshot_log_bytes);
  if (disk.operations() < seen.operations + 8) return {};
  seen.operations = disk.operations();
  uint64_t bytes = 0;
  for (const std::string& name : disk.files()) {
    if (name.ends_with(".damaged")) continue;  // the operator's to delete
    const uint64_t size = disk.size(name);
    bytes += size;
    if (name.starts_with("snapshot-")) snapshot_bytes_max_ = std::max(snapshot_bytes_max_, size);
  }
  // With the sizes of production, the last two terms are the manual's 200 MiB.
  const uint64_t bound =
      5 * snapshot_bytes_max_ + 2 * log_bytes + 9 * swarm_.disk.sizes.segment_bytes / 2;
  if (bytes <= bound) return {};
  std::string text =
      " has " + std::to_string(bytes) + " bytes on disk, more than " + std::to_string(bound) + ":";
  for (const std::string& name : disk.files()) {
    text += " " + name + " " + std::to_string(disk.size(name));
  }
  return text;
}

}  // namespace ram::sim
