// One run: a cluster in one thread, from one seed, from its founding to the last check.
#pragma once

#include <cstdint>
#include <ostream>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/node_core.h"
#include "sim/copies/counters.h"

namespace ram::sim {

class Faults;
class Stage;
class World;
struct History;

struct RunOptions {
  uint64_t seed = 1;
  size_t nodes = 0;  // that found; 0: the seed says
  Duration length = std::chrono::seconds(30);
  bool collections = false;   // adds clients of collections, ranges, blocking calls, paged strings
  bool single_tries = false;  // some blocking calls try only once, as pipelined pops do
  bool delay_stable = false;  // scales the durations of node/outbox.h to the simulated network
  bool disks = false;         // nodes have data directories, and all of them may crash at once
  std::ostream* trace = nullptr;  // null: none
  bool trace_frames = false;
  bool shards = false;          // one cluster splits into three; `nodes` is the size of each
  bool has_operator = false;    // who makes mistakes, and then follows ram's advice
  bool small_rooms = false;     // most nodes must drop their data to receive a snapshot
  bool distant = false;         // some nodes are far away, or have the options for that
  bool visits = false;          // a write at a resting node ends in NodeCore::send_only()
  bool has_controller = false;  // the operator acts as Kubernetes does, and makes no other mistakes
  bool frozen_clocks = false;   // long pauses stop a machine's clocks, and a device shows that
  bool wrong_secret = false;    // the operator's only mistake is a wrong cluster secret
  bool fleet = false;           // a service embeds ram; `nodes` is the number of its pods
  bool machines = false;        // nodes share machines of all kinds, which are paused as a whole
  bool raise = false;           // the nodes start from directories of level 3 or 4
  bool small = false;           // supervisors run 1 to 5 memory-only nodes, without an operator
  bool copies = false;          // data directories are copied, rolled back and moved
};

// Plain numbers, so that they can be sent from one process to another, and added up.
struct RunCounters {
  uint64_t runs = 0, virtual_ms = 0, cpu_us = 0, events = 0;
  uint64_t frames = 0, bytes = 0, lost = 0, repeated = 0, replayed = 0, cut_off = 0, broken = 0;
  uint64_t reads = 0, reads_done = 0, leased = 0, waited = 0;
  uint64_t writes = 0, writes_done = 0, writes_unknown = 0, writes_refused = 0;
  uint64_t conditions_failed = 0, groups = 0, groups_split = 0, visits = 0;
  uint64_t elections = 0, entries = 0, compactions = 0, moved_blocks = 0;
  uint64_t states_joined = 0, states_installed = 0, drops = 0, bulk_frames = 0;
  uint64_t crashes = 0, leader_crashes = 0, founding_crashes = 0, reliefs = 0;
  uint64_t partitions = 0, one_way_cuts = 0, storms = 0, pauses = 0, drifts = 0;
  uint64_t keys_searched = 0, keys_undecided = 0, states_searched = 0;
  uint64_t ambushes = 0, transfers = 0, evictions = 0, leaves = 0, upgrades = 0;
  uint64_t losses = 0, recoveries = 0, writes_lost = 0;
  uint64_t sources_died = 0, receivers_left = 0;
  uint64_t joiners_best = 0, joiners_best_targeted = 0;
  uint64_t collection_writes = 0, collection_writes_unchecked = 0;
  uint64_t blocking_calls = 0, blocking_calls_served = 0, repairs = 0;
  uint64_t file_operations = 0, outages = 0, final_outages = 0, resumes = 0, failed_syncs = 0;
  uint64_t disk_stalls = 0, full_disks = 0, damaged_disks = 0, moved_disks = 0;
  uint64_t splits = 0, splits_cancelled = 0, split_faults = 0, redirects = 0;
  uint64_t shards_emptied = 0, shard_repairs = 0;
  uint64_t mistakes = 0, advice_steps = 0, survival_tests = 0;
  uint64_t fleets = 0, large_fleets = 0, full_fleets = 0, deploys = 0, scalings = 0, jobs = 0;
  uint64_t small_runs = 0, bootstraps = 0, blocked_bootstraps = 0, judged_stops = 0, shrinks = 0;
  uint64_t last_copies_kept = 0, second_votes = 0, namesakes = 0, named_obstacles = 0;
  // `pair_ms` sums the times from when a pair met the conditions of a heal until it served.
  uint64_t heals = 0, pairs_served = 0, pair_ms = 0, pairs_by_second[10] = {};
  uint64_t raises = 0, raise_faults = 0, stops_for_old_members = 0;
  uint64_t machine_pauses = 0, moves = 0, moves_with_disk = 0, settled_holders = 0;
  // Nodes whose clocks stood still in such a pause.
  uint64_t paused_holders_on_one_kernel = 0, paused_holders_with_device = 0, paused_unguarded = 0;
  uint64_t fences_after_removal = 0;  // by an owner whose clock said that it held the lock
  uint64_t heal_ms = 0, quiet_ms = 0;
  uint64_t guarded[consensus::Counters::kNumbersEnd] = {};
  copies::Counters copies;

  void add(const RunCounters& other);
};

// Sets the counters that every kind of run has.
void count_basics(const World& world, Stage& stage, const History& history, const Faults& faults,
                  RunCounters& counters);

struct RunResult {
  std::string failure;  // empty: all is well
  uint64_t trace_hash = 0;
  RunCounters counters;
};

RunResult run(const RunOptions& options);

// The line that replays it.
std::string replay_line(const RunOptions& options, const std::string& mistake = "");

// What the counters say, for people.
std::string describe(const RunCounters& counters);

}  // namespace ram::sim
