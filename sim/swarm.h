// What a run is made of: drawn from its seed, each kind of fault on or off, each rate and size by
// chance, so that some runs have much of one thing and none of another.
//
// Source: Groce et al., "Swarm Testing" (2012).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/hash_slot.h"
#include "disk/values.h"
#include "lease/pause_witness.h"
#include "machine/parameters.h"
#include "node/node_core.h"
#include "sim/sim_transport.h"
#include "sim/world.h"

namespace ram::sim {

struct DiskSwarm {
  disk::Sizes sizes = disk::Sizes::tiny();
  Duration job_min = std::chrono::milliseconds(1);
  Duration job_max = std::chrono::milliseconds(1);
  // For random runs: a crash interrupts the running jobs at any file operation, and a process that
  // exits is restarted.
  bool is_unattended = false;
  Duration fault_every{};  // on average
  bool stalls = false;
  bool fills = false;
  bool damage = false;
  bool moves = false;
};

// One shard of a run with several. Its nodes are at consecutive places.
struct ShardLayout {
  std::string name;
  size_t parent = 0;  // the first shard has none
  SlotRange range;    // after all splits
  size_t first_place = 0;
  size_t nodes = 3;

  bool has_place(size_t place) const { return place >= first_place && place < first_place + nodes; }
};

// What shows a node that its machine was frozen (lease/pause_witness.h).
enum class ClockDevice : uint8_t { kNone, kMarker, kHostClock };

using lease::Evidence;

// What a machine tells its nodes about its clock.
struct MachineKind {
  Evidence evidence = Evidence::kSteady;
  ClockDevice device = ClockDevice::kNone;
  bool is_clone = false;  // it starts with the boot id of the first machine

  // Evidence without a device says so. The clock of any other machine stands still in a pause.
  bool counts_pauses() const { return evidence != Evidence::kNone && device == ClockDevice::kNone; }
};

struct Swarm {
  std::vector<ShardLayout> shards;  // empty: one unsharded cluster
  // Places: the first `founders` found the cluster, the others join it later.
  size_t founders = 3;
  size_t joiners = 0;
  uint64_t gate_hash_bits = UINT64_MAX;  // ReadGate::set_hash_bits()
  std::set<size_t> non_voting;           // places
  std::set<size_t> unguarded;            // places
  std::set<size_t> no_read_lease;        // places
  std::set<size_t> avoid_leading;        // places
  std::set<size_t> far;                  // places, which are near each other
  Duration distance{};                   // one way, between a far place and any other
  // Empty: each place has a machine of its own, whose boot id is unknown.
  std::vector<MachineKind> machines;
  std::vector<size_t> first_machines;  // by place
  // The join list is one name for all founders (place.h), and their number is told.
  bool named = false;
  size_t doors_twice = 0;  // founders with a second address behind the name
  size_t doors_dead = 0;   // addresses behind it that nobody lives at
  Duration length = std::chrono::seconds(30);

  // Faults.
  bool partitions = false;
  // Followers that hear their leader and are not heard, and forget their logs sooner than it does.
  bool mutes = false;
  bool one_way_cuts = false;
  bool flaky = false;  // loss, repeats, delays
  bool crashes = false;
  bool founding_crashes = false;
  std::set<size_t> watchdogs;  // the places whose crashes are reported
  bool pauses = false;
  // Of all machines. With one, the long pauses also stop a machine's clocks.
  ClockDevice clock_device = ClockDevice::kNone;
  bool moves = false;  // of nodes, between `machines`
  bool drift = false;
  bool wall_jumps = false;
  bool ambushes = false;
  bool operations = false;     // nodes leave, are evicted, hand leadership over
  bool losses = false;         // of the majority, and recoveries
  bool orphans = false;        // logs are short, and who would give a state dies
  bool strict_crashes = true;  // a voter without its state does not count as one that lives
  Duration fault_every{};      // on average
  Duration outage_max{};       // how long a crashed node stays away

  bool ordered = false;              // the network
  bool refuses_connections = false;  // a machine without a process does
  NetworkWeather calm;
  NetworkWeather rough;

  // Nodes.
  // The level that each place supports at first (levels.h). Empty: all have this build's.
  std::vector<Level> levels;
  machine::Parameters parameters;
  // Leases that outlast elections: what must hold for leases of any length then shows. Nothing: as
  // the parameters say.
  std::optional<lease::Times> lease_times;
  Duration request_timeout = std::chrono::seconds(5);
  Duration evict_after = std::chrono::minutes(5);
  size_t keep_voters = 3;
  bool count_downtime = false;
  size_t memory_bytes_max = size_t{4} << 30;
  WhenFull when_full = WhenFull::kRefuse;
  std::vector<node::CoreLimits> limits;  // by place
  // By place. Empty: all have room for their usual bounds.
  std::vector<MemoryShares> rooms;
  Duration pass_max{};    // how long inputs gather for one pass; 0: each input is a pass
  Duration timer_late{};  // how late timers are, at most
  bool visits = false;    // writes may be sent by a visitor (Place::deliver_writes)

  std::set<size_t> disks;  // the places with a data directory
  DiskSwarm disk;

  // Load.
  size_t clients = 3;  // on each node
  Duration think_max{};
  Duration read_step_max{};   // between the steps of a read,
  uint64_t read_step_in = 8;  // of which one in so many takes any time
  size_t value_bytes = 0;     // that values are padded with
  bool bursts = false;
  bool reservations = false;  // one more client on each node takes them

  size_t places() const { return founders + joiners; }
  lease::Times times() const {
    return lease_times.value_or(lease::times_of(parameters.leases, parameters.failover_after,
                                                parameters.clock_drift_permille));
  }
  // What a call may take when all is well but a leader that has to wait for old leases.
  Duration patience() const {
    return std::chrono::seconds(5) + 2 * times().stretched(times().lease);
  }
};

// `nodes`: how many found; 0: the seed says.
Swarm draw_swarm(const World& world, size_t nodes, Duration length);

// Gives a disk to all places or to some.
void draw_disks(const World& world, Swarm& swarm);

// Gives most places a small room of their own, and shortens the log that no member lacks.
void draw_rooms(const World& world, Swarm& swarm);

// Puts some places far away. Any place may get --no-read-lease and --avoid-leading.
void draw_distance(const World& world, Swarm& swarm);

// Spreads the places over up to four machines of random kinds. Call it after draw_disks().
void draw_machines(const World& world, Swarm& swarm);

std::string describe(const Swarm& swarm);

}  // namespace ram::sim
