#include "sim/machine_faults.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

MachineFaults::MachineFaults(World& world, const Swarm& swarm, Faults& faults, Stage& stage)
    : world_(world),
      swarm_(swarm),
      faults_(faults),
      network_(stage.network()),
      places_(stage.places()),
      machines_(stage.machines()),
      random_(world.stream("machine faults")) {}

void MachineFaults::start() {
  if (machines_.empty()) return;
  world_.after(duration_up_to(random_, seconds(2)), [this] { strike(); });
  if (swarm_.moves) world_.after(seconds(1), [this] { migrate(); });
}

void MachineFaults::look(Place& place) {
  const consensus::Replica* const replica = place.core().replica();
  if (machines_.empty() || replica == nullptr) return;
  if (place.core().node().is_described()) undescribed_.erase(place.number());
  const LogIndex change = replica->committed_configuration_index();
  const bool has_changed = std::exchange(seen_change_[place.number()], change) != change;
  if (has_changed && replica->is_leader() && random_.one_in(10)) {
    aim_pause(place.machine(), 4 * swarm_.calm.delay_max);
  }
}

// ---- pauses ----

void MachineFaults::strike() {
  world_.after(seconds(2) + duration_up_to(random_, seconds(4)), [this] { strike(); });
  if (!faults_.is_active()) return;
  SimMachine& machine = places_[random_.below(places_.size())]->machine();
  if (machine.kind().device == ClockDevice::kMarker && random_.one_in(16)) {
    world_.line("the clock device flaps at ", machine.name());
    return flap(machine, 200);
  }
  pause(machine);
}

void MachineFaults::aim_pause(SimMachine& machine, Duration within) {
  world_.after(duration_up_to(random_, within), [this, &machine] { pause(machine); });
}

void MachineFaults::pause(SimMachine& machine) {
  if (!faults_.is_active() || !machine.has_processes() || machine.is_paused()) return;
  // A host clock misses a pause that its slew could explain. Leases allow for that as drift, so
  // the clocks must not have used the allowance up.
  const bool must_be_long = machine.kind().device == ClockDevice::kHostClock && swarm_.drift;
  const Duration span = must_be_long || !random_.one_in(3)
                            ? milliseconds(300) + duration_up_to(random_, seconds(3))
                            : duration_up_to(random_, milliseconds(300));
  world_.line("PAUSE ", machine.name(), " for ", span / milliseconds(1), " ms");
  ++counters_.machine_pauses;
  faults_.note_disturbance();
  // Otherwise its nodes hear the news as soon as they run again, before a client can read.
  const bool cuts = random_.one_in(3);
  for (const auto& place : places_) {
    if (!place->lives() || &place->machine() != &machine) continue;
    if (cuts) cut_off(*place, span + duration_up_to(random_, milliseconds(500)));
    if (machine.kind().counts_pauses()) continue;
    if (place->gate().lease_end() <= machine.clock().now()) {
      counters_.paused_unguarded += machine.kind().evidence == Evidence::kNone;
    } else if (machine.kind().device == ClockDevice::kNone) {
      ++counters_.paused_holders_on_one_kernel;
    } else {
      ++counters_.paused_holders_with_device;
    }
  }
  machine.pause(span);
}

void MachineFaults::cut_off(const Place& place, Duration span) {
  faults_.cut_off(place);
  world_.after(span, [this, number = place.number()] {
    if (!faults_.is_active()) return;
    for (size_t other = 0; other < places_.size(); ++other) {
      network_.mend(number, other);
      network_.mend(other, number);
    }
  });
}

void MachineFaults::flap(SimMachine& machine, int times) {
  if (times == 0 || !faults_.is_active()) return;
  machine.clock_device().change_marker();
  world_.after(milliseconds(10), [this, &machine, times] { flap(machine, times - 1); });
}

// ---- moves ----

void MachineFaults::migrate() {
  world_.after(duration_up_to(random_, milliseconds(1'500)), [this] { migrate(); });
  if (!faults_.is_active() || !faults_.has_data()) return;
  const auto places_off = [this](const SimMachine& machine) {
    std::vector<Place*> found;
    for (const auto& place : places_) {
      if (&place->machine() != &machine) found.push_back(place.get());
    }
    return found;
  };
  if (gather_on_ == nullptr) {
    Place& place = *places_[random_.below(places_.size())];
    SimMachine& from = place.machine();
    // One kernel needs some quiet time to earn leases.
    if (places_off(from).empty() && !random_.one_in(2)) return;
    move(place, any_machine());
    if (random_.one_in(2)) gather_on_ = random_.one_in(4) ? &any_machine() : &from;
  } else if (const std::vector<Place*> away = places_off(*gather_on_); away.empty()) {
    gather_on_ = nullptr;
  } else {
    move(*away[random_.below(away.size())], *gather_on_);
  }
}

bool MachineFaults::stays_in_minority(const Place& mover) const {
  const auto is_minority_of = [&](const consensus::Configuration& members) {
    const auto is_moved_voter = [&](const auto& place) {
      if (place.get() != &mover && !undescribed_.contains(place->number())) return false;
      const consensus::Server* const server = members.find(place->disk().member());
      return server != nullptr && server->role == consensus::Role::kVoter;
    };
    return std::cmp_less(std::ranges::count_if(places_, is_moved_voter), members.majority());
  };
  return std::ranges::all_of(places_, [&](const auto& place) {
    const consensus::Replica* const replica = place->lives() ? place->core().replica() : nullptr;
    return replica == nullptr ||
           (is_minority_of(replica->latest()) && is_minority_of(replica->committed()));
  });
}

void MachineFaults::move(Place& place, SimMachine& to) {
  SimMachine& from = place.machine();
  if (&from == &to || !place.lives() || place.core().replica() == nullptr) return;
  if (!faults_.may_crash(place, /*strict=*/true)) return;
  if (place.has_disk()) {
    if (!place.disk().member() || !stays_in_minority(place)) return;
    undescribed_.insert(place.number());
    ++counters_.moves_with_disk;
  }
  world_.line("MOVE ", place.name(), " from ", from.name(), " to ", to.name());
  ++counters_.moves;
  faults_.note_disturbance();
  faults_.crash(place);
  place.move_to(to);
  if (random_.one_in(3)) aim_pause(from, 2 * swarm_.parameters.failover_after);
}

}  // namespace ram::sim
