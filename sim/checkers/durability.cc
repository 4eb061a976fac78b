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
  return wrong.empty() ? wrong : place.name() + wrong;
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
  if (status.start == Start::kEmpty && place.disk().member()) {
    return " had saved its id, and finds its directory empty";
  }
  return {};
}

std::string Durability::check_cluster(const Place& place, Seen& seen) {
  if (place.core().replica() == nullptr) return {};
  const ClusterId cluster = place.core().cluster();
  const auto [known, is_new] = has_writes_.try_emplace(cluster, false);
  if (!known->second) known->second = store::Reading(place.slot()).revision().value > 0;
  // A running node changes its cluster only by a recovery.
  if (std::exchange(seen.cluster, cluster) || !is_new) return {};
  for (const auto& other : places_) {
    const ClusterId stored = other->disk().cluster();
    if (stored && stored != cluster && has_writes_[stored]) {
      return " starts an empty cluster, although " + other->name() + " has data on its disk";
    }
  }
  return {};
}

std::string Durability::check_size(const Place& place, Seen& seen) {
  const SimDisk& disk = place.disk();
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
  const uint64_t bound = 5 * snapshot_bytes_max_ +
                         2 * swarm_.limits[place.number()].snapshot_log_bytes +
                         9 * swarm_.disk.sizes.segment_bytes / 2;
  if (bytes <= bound) return {};
  std::string text =
      " has " + std::to_string(bytes) + " bytes on disk, more than " + std::to_string(bound) + ":";
  for (const std::string& name : disk.files()) {
    text += " " + name + " " + std::to_string(disk.size(name));
  }
  return text;
}

}  // namespace ram::sim
