// How runs are told of: rates and replay lines.
#include <sstream>

#include "sim/copies/copies_run.h"
#include "sim/run.h"

namespace ram::sim {

void RunCounters::add(const RunCounters& other) {
  static_assert(sizeof(RunCounters) % sizeof(uint64_t) == 0);
  auto* mine = reinterpret_cast<uint64_t*>(this);
  const auto* theirs = reinterpret_cast<const uint64_t*>(&other);
  for (size_t i = 0; i < sizeof(RunCounters) / sizeof(uint64_t); ++i) mine[i] += theirs[i];
}

std::string replay_line(const RunOptions& options, const std::string& mistake) {
  std::string line = "ram-sim --seed " + std::to_string(options.seed);
  if (options.nodes != 0) line += " --nodes " + std::to_string(options.nodes);
  const auto length = std::chrono::duration_cast<std::chrono::seconds>(options.length).count();
  if (length != 30) line += " --seconds " + std::to_string(length);
  if (options.collections) line += " --collections";
  if (options.single_tries) line += " --single-tries";
  if (options.delay_stable) line += " --delay-stable";
  if (options.disks) line += " --disks";
  if (options.shards) line += " --shards";
  if (options.fleet) line += " --fleet";
  if (options.small) line += " --small";
  if (options.copies) line += " --copies";
  if (options.raise) line += " --raise";
  if (options.wrong_secret) {
    line += " --wrong-secret";
  } else if (options.has_operator) {
    line += options.has_controller ? " --controller" : " --operator";
  }
  if (options.small_rooms) line += " --small-rooms";
  if (options.distant) line += " --distant";
  if (options.visits) line += " --visits";
  if (options.frozen_clocks) line += " --frozen-clocks";
  if (options.machines) line += " --machines";
  if (!mistake.empty()) line += " --mistake " + mistake;
  return line;
}

std::string describe(const RunCounters& c) {
  const auto share = [](uint64_t part, uint64_t of) {
    return of == 0 ? uint64_t{0} : part * 100 / of;
  };
  std::ostringstream text;
  text << "virtual " << c.virtual_ms / 1000 << " s (quiet " << share(c.quiet_ms, c.virtual_ms)
       << " %) in " << c.cpu_us / 1000
       << " ms of CPU: " << (c.cpu_us == 0 ? 0 : c.virtual_ms * 1000 / c.cpu_us)
       << " times real time, " << (c.cpu_us == 0 ? 0 : c.events * 1'000'000 / c.cpu_us)
       << " events/s\n"
       << "reads " << c.reads << " (" << share(c.reads_done, c.reads) << " % done, "
       << share(c.leased, c.reads) << " % under a lease, " << share(c.waited, c.reads)
       << " % waited for an entry), writes " << c.writes << " (" << share(c.writes_done, c.writes)
       << " % done, " << c.writes_unknown << " unknown, " << c.writes_refused << " refused, "
       << c.conditions_failed << " conditions failed), groups of writes " << c.groups << " ("
       << c.groups_split << " split), entries " << c.entries << ", blocks moved " << c.moved_blocks
       << "\n"
       << "elections " << c.elections << ", crashes " << c.crashes << " (" << c.leader_crashes
       << " of leaders), while founding " << c.founding_crashes << " (" << c.reliefs
       << " relieved), partitions " << c.partitions << ", one-way cuts " << c.one_way_cuts
       << ", storms " << c.storms << ", pauses " << c.pauses << ", drifts " << c.drifts
       << ", ambushes " << c.ambushes << ", asked to: hand over " << c.transfers << ", evict "
       << c.evictions << ", leave " << c.leaves << ", upgraded " << c.upgrades
       << "; majorities lost " << c.losses << ", asked to recover " << c.recoveries
       << ", writes perhaps lost by it " << c.writes_lost
       << "; a state was needed when its source died " << c.sources_died << ", when all others did "
       << c.receivers_left << "; the best survivor was no member " << c.joiners_best << " ("
       << c.joiners_best_targeted << " targeted)\n"
       << "frames " << c.frames << " (" << c.lost << " lost, " << c.repeated << " repeated, "
       << c.replayed << " came back late, " << c.cut_off << " cut off, streams broken " << c.broken
       << "), states: joined " << c.states_joined << ", installed " << c.states_installed << " ("
       << c.drops << " after a drop)"
       << ", pieces " << c.bulk_frames << ", compactions " << c.compactions << "\n"
       << "keys searched " << c.keys_searched << " (" << c.keys_undecided << " undecided, "
       << c.states_searched << " states), well after healing within "
       << (c.runs == 0 ? 0 : c.heal_ms / c.runs) << " ms on average\nsafeguards acted:";
  for (size_t i = 1; i < std::size(c.guarded); ++i) {
    if (c.guarded[i] != 0) text << " F" << i << " " << c.guarded[i];
  }
  text << "\n";
  if (c.visits != 0) text << "visits " << c.visits << "\n";
  if (c.machine_pauses != 0) {
    text << "pauses of machines " << c.machine_pauses << " (clocks stood still at "
         << c.paused_holders_on_one_kernel << " lease holders on one kernel, "
         << c.paused_holders_with_device << " with a device, and " << c.paused_unguarded
         << " unguarded nodes), moves " << c.moves << " (" << c.moves_with_disk
         << " with a disk), fences after a lock's removal " << c.fences_after_removal
         << ", lease holders in the end " << c.settled_holders << "\n";
  }
  if (c.collection_writes != 0) {
    text << "writes of collections " << c.collection_writes << " (" << c.collection_writes_unchecked
         << " unchecked), blocking calls " << c.blocking_calls << " (" << c.blocking_calls_served
         << " served, " << c.repairs << " pushed back)\n";
  }
  if (c.splits != 0) {
    text << "splits " << c.splits << " (" << c.splits_cancelled << " cancelled, " << c.split_faults
         << " faults aimed at them), redirects " << c.redirects << ", shards emptied "
         << c.shards_emptied << ", repairs " << c.shard_repairs << "\n";
  }
  if (c.mistakes != 0) {
    text << "operator's mistakes " << c.mistakes << ", steps of advice " << c.advice_steps
         << ", tests of failures_survived " << c.survival_tests << "\n";
  }
  if (c.fleets != 0) {
    text << "fleets " << c.fleets << " (" << c.large_fleets << " of 60 nodes or more, "
         << c.full_fleets << " with all places taken), deploys " << c.deploys << ", scalings "
         << c.scalings << ", jobs " << c.jobs << "\n";
  }
  if (c.small_runs != 0) {
    text << "bootstraps " << c.bootstraps << " (" << c.blocked_bootstraps
         << " more were blocked), judged stops " << c.judged_stops << " (" << c.shrinks
         << " shrank the cluster, " << c.last_copies_kept << " waited with the last copy), "
         << "second votes " << c.second_votes << ", namesakes " << c.namesakes
         << ", named obstacles " << c.named_obstacles << "\nheals " << c.heals
         << "; pairs that served again " << c.pairs_served << ", after "
         << (c.pairs_served == 0 ? 0 : c.pair_ms / c.pairs_served) << " ms on average; by second:";
    for (const uint64_t count : c.pairs_by_second) text << " " << count;
    text << "\n";
  }
  if (c.copies.runs != 0) text << copies::describe(c.copies);
  if (c.raises != 0) {
    text << "raises of stored data " << c.raises << " (" << c.raise_faults
         << " faults aimed at them), nodes that stopped for an old member "
         << c.stops_for_old_members << "\n";
  }
  if (c.file_operations != 0) {
    text << "file operations " << c.file_operations << ", crashes of all nodes " << c.outages
         << ", runs that end with a power loss " << c.final_outages << ", nodes resumed "
         << c.resumes << ", failed syncs " << c.failed_syncs << "; disks: stalled " << c.disk_stalls
         << ", full " << c.full_disks << ", damaged " << c.damaged_disks << ", swapped "
         << c.moved_disks << "\n";
  }
  return text.str();
}

}  // namespace ram::sim
