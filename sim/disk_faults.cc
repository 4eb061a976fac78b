#include "sim/disk_faults.h"

#include <algorithm>
#include <string>

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

DiskFaults::DiskFaults(World& world, const Swarm& swarm, Faults& faults, Places& places)
    : world_(world),
      swarm_(swarm),
      faults_(faults),
      places_(places),
      random_(world.stream("disk faults")) {}

void DiskFaults::start() {
  if (swarm_.disks.empty()) return;
  for (const auto& place : places_) {
    place->disk().before_each_job([this, &place] { before_job(*place); });
  }
  world_.after(up_to(seconds(3)), [this] { strike(); });
}

void DiskFaults::count(RunCounters& counters) const {
  counters.add(counters_);
  for (const auto& place : places_) counters.file_operations += place->disk().operations();
}

Duration DiskFaults::up_to(Duration most) {
  return Duration(static_cast<int64_t>(random_.below(static_cast<uint64_t>(most.count()) + 1)));
}

void DiskFaults::strike() {
  world_.after(up_to(2 * swarm_.disk.fault_every), [this] { strike(); });
  if (!faults_.is_active()) return;
  Place& chosen = any_place();
  const bool hits_all = random_.one_in(3);
  const auto hit = [&](void (DiskFaults::*fault)(Place&)) {
    for (const auto& place : places_) {
      if (place->has_disk() && (hits_all || place.get() == &chosen)) (this->*fault)(*place);
    }
  };
  const auto set_trap = [this](Trap trap) {
    trap_ = trap;
    jobs_until_trap_ = random_.between(1, 30);
  };
  switch (random_.below(10)) {
    case 0:
      return crash_all();
    case 1:
    case 2:
      return set_trap(Trap::kCrashAll);
    case 3:
      return set_trap(Trap::kCrash);
    case 4:
      return set_trap(swarm_.disk.damage ? Trap::kFailedSync : Trap::kCrash);
    case 5:
      return hit(&DiskFaults::stop_gracefully);
    case 6:
      if (swarm_.disk.stalls) hit(&DiskFaults::stall);
      return;
    case 7:
      if (swarm_.disk.fills) hit(&DiskFaults::fill);
      return;
    default:
      if (swarm_.disk.damage) replace_or_damage(chosen);
  }
}

void DiskFaults::before_job(Place& place) {
  if (!faults_.is_active() || !place.lives()) return;
  const bool is_restarting = place.disk().member() && place.core().replica() == nullptr;
  if (is_restarting && random_.one_in(40)) return crash_one(place);
  if (jobs_until_trap_ == 0 || --jobs_until_trap_ > 0) return;
  switch (trap_) {
    case Trap::kCrash:
      return crash_one(place);
    case Trap::kCrashAll:
      return crash_all();
    case Trap::kFailedSync:
      if (!place.disk().member()) return;
      world_.line("the next sync fails at ", place.name());
      ++counters_.failed_syncs;
      place.disk().fail_next_sync();
  }
}

void DiskFaults::crash_one(Place& place) {
  if (!faults_.may_crash(place, /*strict=*/true)) return;
  ++counters_.crashes;
  faults_.crash(place);
  faults_.relieve();
}

void DiskFaults::crash_all() {
  std::vector<const Place*> lost;
  for (const auto& place : places_) {
    if (place->lives() && !place->disk().member()) lost.push_back(place.get());
  }
  Place& unlucky = any_place();
  const bool damages = swarm_.disk.damage && random_.one_in(3) && faults_.has_data();
  if (damages) lost.push_back(&unlucky);
  const bool may_lose = lost.empty() || faults_.may_lose(lost, /*strict=*/true);
  world_.line("OUTAGE of all", may_lose ? "" : " that can resume");
  if (may_lose) ++counters_.outages;
  for (const auto& place : places_) {
    if (place->lives() && (may_lose || place->disk().member())) faults_.crash(*place);
  }
  if (damages && may_lose) damage(unlucky);
  if (swarm_.disk.moves) swap_disks(unlucky, any_place());
}

void DiskFaults::stop_gracefully(Place& place) {
  if (!place.lives() || !place.disk().member() || faults_.goes(place)) return;
  place.stop();
}

void DiskFaults::stall(Place& place) {
  world_.line("the disk stalls at ", place.name());
  ++counters_.disk_stalls;
  faults_.note_disturbance();
  place.disk().stall();
  world_.after(up_to(random_.one_in(2) ? milliseconds(200) : seconds(3)),
               [&place] { place.disk().unstall(); });
}

void DiskFaults::fill(Place& place) {
  world_.line("the disk fills at ", place.name());
  ++counters_.full_disks;
  faults_.note_disturbance();
  place.disk().fill();
  world_.after(up_to(seconds(4)), [&place] { place.disk().make_room(); });
}

void DiskFaults::replace_or_damage(Place& place) {
  if (!place.lives() || !faults_.has_data() || !faults_.may_lose({&place}, /*strict=*/true)) return;
  faults_.crash(place);
  damage(place);
  place.use_disk(true);
}

void DiskFaults::damage(Place& place) {
  SimDisk& disk = place.disk();
  std::vector<std::string> files = disk.files();
  std::erase_if(files, [&](const std::string& name) { return disk.used_bytes(name) == 0; });
  if (files.empty()) return;
  ++counters_.damaged_disks;
  const std::string& file = files[random_.below(files.size())];
  const uint64_t offset = random_.below(disk.used_bytes(file));
  switch (random_.below(5)) {
    case 0:
      return disk.wipe();
    case 1:
      return disk.remove(file);
    case 2:
      return disk.truncate(file, offset);
    default:
      return disk.flip_bit(file, offset);
  }
}

// Both nodes come back at the other's address.
void DiskFaults::swap_disks(Place& one, Place& other) {
  const auto can_move = [this](const Place& place) {
    return !place.lives() && place.disk().member() && place.number() < swarm_.founders &&
           !faults_.goes(place);
  };
  if (&one == &other || !can_move(one) || !can_move(other) || !faults_.has_data()) return;
  world_.line("SWAP the disks of ", one.name(), " and ", other.name());
  ++counters_.moved_disks;
  const DiskImage image = one.disk().copy();
  one.disk().restore(other.disk().copy());
  other.disk().restore(image);
}

}  // namespace ram::sim
