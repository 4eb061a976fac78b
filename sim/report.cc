// How runs are told of: rates, replay lines, names of mistakes.
#include <sstream>
#include <utility>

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
       << c.groups_split << " split), entries " << c.entries << "\n"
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
       << "), states: joined " << c.states_joined << ", installed " << c.states_installed
       << ", pieces " << c.bulk_frames << ", compactions " << c.compactions << "\n"
       << "keys searched " << c.keys_searched << " (" << c.keys_undecided << " undecided, "
       << c.states_searched << " states), well after healing within "
       << (c.runs == 0 ? 0 : c.heal_ms / c.runs) << " ms on average\nsafeguards acted:";
  for (size_t i = 1; i < std::size(c.guarded); ++i) {
    if (c.guarded[i] != 0) text << " F" << i << " " << c.guarded[i];
  }
  text << "\n";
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
  if (c.file_operations != 0) {
    text << "file operations " << c.file_operations << ", crashes of all nodes " << c.outages
         << ", runs that end with a power loss " << c.final_outages << ", nodes resumed "
         << c.resumes << ", failed syncs " << c.failed_syncs << "; disks: stalled " << c.disk_stalls
         << ", full " << c.full_disks << ", damaged " << c.damaged_disks << ", swapped "
         << c.moved_disks << "\n";
  }
  return text.str();
}

namespace {

constexpr const char* kOwnerLate = "owner-late";

struct Mistake {
  const char* name;
  bool* flag;
  bool value;
};

std::vector<Mistake> known_mistakes(node::Mistakes& mistakes) {
  consensus::SafeguardSet& safeguards = mistakes.safeguards;
  lease::Faults& lease = mistakes.lease;
  return {
      {"reads-skip-wait", &mistakes.reads_skip_the_wait, true},
      {"apply-repeats", &mistakes.machine.apply_repeats, true},
      {"apply-gaps", &mistakes.machine.apply_gaps, true},
      {"expire-renewed", &mistakes.machine.expire_renewed, true},
      {"own-order", &mistakes.machine.own_order, true},
      {"expire-by-clock", &mistakes.applies_by_clock, true},
      {"expire-unseen", &mistakes.reads_ask_the_time, true},
      {"time-from-uptime", &mistakes.counts_from_uptime, true},
      {"message-early", &mistakes.tells_early, true},
      {"message-gap", &mistakes.tells_no_gaps, true},
      {"change-early", &mistakes.changes_early, true},
      {"paged-no-undo", &mistakes.forgets_old_bytes, true},                   // needs --collections
      {"import-expires", &mistakes.machine.imports.removes_keys, true},       // needs --collections
      {"import-writable", &mistakes.machine.imports.takes_all_writes, true},  // likewise
      {"series-not-undone", &mistakes.machine.keeps_failed_edit, true},       // likewise
      {"change-gap", &mistakes.changes_no_gaps, true},
      {"owner-unaware", &mistakes.owners_never_know, true},
      {"owner-early", &mistakes.ends_owners_early, true},
      {"memory-in-flight", &mistakes.memory.ignores_writes_in_flight, true},
      {"ignore-remote-reads", &mistakes.memory.ignores_remote_reads, true},
      {"evict-ephemeral", &mistakes.memory.evicts_ephemeral_keys, true},
      {"evict-for-staged", &mistakes.memory.evicts_for_staged_values, true},
      {"memory-no-dry-run", &mistakes.memory.skips_dry_runs, true},
      {"owner-marked", &mistakes.ignores_silence_mark, true},
      {"owner-robbed", &mistakes.ignores_lost_keys, true},
      {"overdue-seen", &mistakes.writes_see_overdue, true},
      {"field-deleted", &mistakes.deletes_overdue_fields, true},
      {"ttl-drift", &mistakes.attempt.ttl_drifts, true},
      {"ttl-old-time", &mistakes.attempt.trusts_old_time, true},
      {"attempt-unguarded", &mistakes.attempt.drops_a_guard, true},
      {"retry-no-barrier", &mistakes.retries_skip_barrier, true},
      {"attempt-unsure", &mistakes.attempt.stays_unsure, true},
      {"attempt-apart", &mistakes.attempt.reads_two_moments, true},
      {"reserved-leader-writes", &mistakes.leader_ignores_reservation, true},
      {"reserved-holder-writes", &mistakes.holder_ignores_reservation, true},
      {"reserved-not-renewed", &mistakes.skips_renewals, true},
      {"reserved-writes-fail", &mistakes.held_writes_time_out, true},
      {"reserved-for-ever", &mistakes.reservations_last, true},
      {"reserved-reordered", &mistakes.reorders_held_records, true},
      {"writes-withdrawn-whole", &mistakes.withdraws_whole_groups, true},
      {"writes-replies-swapped", &mistakes.swaps_group_replies, true},
      {"writes-fixed-timeout", &mistakes.ignores_progress, true},
      {"blocking-taken-back", &mistakes.overtakes_waiters, true},
      {"blocking-speculates", &mistakes.speculates_out_of_turn, true},
      {"stepdown", &mistakes.stuck_leader_steps_down, true},
      {"ownerprogress", &mistakes.stall_ends_owners, true},
      {"ownpause-delay", &mistakes.pause_counts_as_delay, true},
      {"recover-worse", &mistakes.recovers_worse, true},
      {"recover-less", &mistakes.recovers_less, true},
      {"recover-twice", &mistakes.recovers_twice, true},
      {"recover-members-only", &mistakes.recovers_members_only, true},
      {"heed-heirs", &mistakes.heeds_heirs, true},
      {"promote-non-voting", &mistakes.promotes_non_voting, true},
      {"keep-dead-voters", &mistakes.keeps_dead_voters, true},
      {"resetdead", &lease.resetdead, true},
      {"noteearly", &lease.noteearly, true},
      {"noteready", &lease.noteready, true},
      {"noterecover", &lease.noterecover, true},
      {"noteall", &lease.noteall, true},
      {"notename", &lease.notename, true},
      {"noteowner", &lease.noteowner, true},
      {"no-f1", &safeguards.f1, false},
      {"no-f2", &safeguards.f2, false},
      {"no-f3", &safeguards.f3, false},
      {"no-f4", &safeguards.f4, false},
      {"no-f5", &safeguards.f5, false},
      {"no-f6", &safeguards.f6, false},
      {"no-f7", &safeguards.f7, false},
      {"no-f8", &safeguards.f8, false},
      {"no-f9", &safeguards.f9, false},
      {"no-f10", &safeguards.f10, false},
      {"no-f11", &safeguards.f11, false},
      {"no-f12", &safeguards.f12, false},
      {"no-f13", &safeguards.f13, false},
      {"no-f15", &safeguards.f15, false},
      {"markkeep", &lease.markkeep, true},
      {"markleader", &lease.markleader, true},
      {"marklevel", &lease.marklevel, true},
      {"markfirst", &lease.markfirst, true},
      {"marktruncated", &lease.marktruncated, true},
      {"markpending", &lease.markpending, true},
      {"markcleared", &lease.markcleared, true},
      {"shortwait", &lease.shortwait, true},
      {"rerank", &safeguards.one_turn, false},
      {"ownpause", &safeguards.own_pause, false},
      {"nowait", &lease.nowait, true},
      {"unbounded", &lease.unbounded, true},
      {"applycommit", &lease.applycommit, true},
      {"nopending", &lease.nopending, true},
      {"nobarrier", &lease.nobarrier, true},
      {"barrieracked", &lease.barrieracked, true},
      {"origleader", &lease.origleader, true},
      {"fallback", &lease.fallback, true},
      {"rmnowait", &lease.rmnowait, true},
      {"recvtime", &lease.recvtime, true},
      {"drift", &lease.drift, true},
      {"wdrift", &lease.wdrift, true},
      {"norel", &lease.norel, true},
      {"nodrop", &lease.nodrop, true},
      {"grantold", &lease.grantold, true},
      {"dropslow", &lease.dropslow, true},
      {"sinel", &lease.sinel, true},
      {"regrant", &lease.regrant, true},
      {"leaderfree", &lease.leaderfree, true},
      {"uncommittedcfg", &lease.uncommittedcfg, true},
      {"optself", &lease.optself, true},
      {"cutfallback", &lease.cutfallback, true},
      {"futuresigma", &lease.futuresigma, true},
      {"selfinf", &lease.selfinf, true},
      {"prevote", &lease.prevote, true},
      {"installv", &lease.installv, true},
      {"instgrant", &lease.instgrant, true},
      {"instgrant", &lease.snapcommit, true},
      {"snaplease", &lease.snaplease, true},
      {"snaplease", &lease.snapcommit, true},
      {"snapcut", &lease.snapcut, true},
      {"recsnap", &lease.recsnap, true},
      {"earlycfg", &lease.earlycfg, true},
      {"earlycfg", &safeguards.f10_changes, false},
      {"lastindex", &lease.lastindex, true},
      {"keptv", &lease.keptv, true},
      {"latestage", &lease.latestage, true},
      {"wirekeys", &lease.wirekeys, true},
      {"notimer", &lease.notimer, true},
      {"earlyapplied", &lease.earlyapplied, true},
      {"joinfence", &lease.joinfence, true},
      {"pendingfirst", &lease.pendingfirst, true},
      {"splitread", &lease.splitread, true},
      {"noclear", &lease.noclear, true},
      // These need --disks.
      {"no-f16", &safeguards.f16, false},
      {"no-f17", &safeguards.f17, false},
      {"no-f18", &safeguards.f18, false},
      {"no-f19", &safeguards.f19, false},
      {"ackearly", &safeguards.ack_waits, false},
      {"leaderearly", &safeguards.leader_waits, false},
      {"voteearly", &safeguards.vote_waits, false},
      {"forgetquiet", &lease.forgetquiet, true},
      {"oldgrant", &lease.oldgrant, true},
      {"oldsession", &lease.oldsession, true},
      {"resumedready", &lease.resumedready, true},
      {"laterollback", &lease.laterollback, true},
      {"twin", &lease.twin, true},
      {"keepid", &mistakes.persistence.keepid, true},
      {"demotedisk", &mistakes.persistence.demotedisk, true},
      {"keeptail", &mistakes.persistence.keeptail, true},
      {"freshwithdata", &mistakes.persistence.freshwithdata, true},
      {"founderreplaced", &mistakes.persistence.founderreplaced, true},
      {"recoverearly", &mistakes.persistence.recoverearly, true},
      {"forgetheir", &mistakes.persistence.forgetheir, true},
      {"raisegap", &mistakes.persistence.raisegap, true},
      {"fullvote", &mistakes.persistence.fullvote, true},
      // These need --collections.
      {"range-phantom", &mistakes.attempt.allows_phantoms, true},
      {"range-ungated", &lease.notable, true},
  };
}

// These are in the clients that --collections adds, and imply it.
constexpr std::pair<const char*, bool CollectionFaults::*> kCollectionMistakes[] = {
    {"collection-ungated", &CollectionFaults::skips_read_gate},
    {"collection-pop-twice", &CollectionFaults::pops_twice},
    {"pop-unguarded", &CollectionFaults::skips_pop_guard},
    {"collection-undo-partly", &CollectionFaults::undoes_partly},
    {"group-entry-lost", &CollectionFaults::skips_pending},
    {"blocking-doubled", &CollectionFaults::serves_what_it_saw},
    {"blocking-no-repair", &CollectionFaults::skips_repair},
    {"blocking-stale-nil", &CollectionFaults::times_out_locally},
    {"blocking-overtakes", &CollectionFaults::ignores_queue},
    {"single-try-overtakes", &CollectionFaults::tries_out_of_turn},  // needs --single-tries
};

// These are in the data directory, and imply --disks.
constexpr std::pair<const char*, bool disk::Faults::*> kDiskMistakes[] = {
    {"dropdamaged", &disk::Faults::dropdamaged}, {"nostartsync", &disk::Faults::nostartsync},
    {"nodirsync", &disk::Faults::nodirsync},     {"retrysync", &disk::Faults::retrysync},
    {"earlydelete", &disk::Faults::earlydelete}, {"forgetvote", &disk::Faults::forgetvote},
    {"trimfirst", &disk::Faults::trimfirst},
};

// These imply --shards.
std::vector<std::pair<const char*, bool*>> shard_mistakes(RunOptions& options) {
  machine::ShardFaults& state = options.mistakes.machine.shards;
  node::SplitFaults& split = options.mistakes.split;
  ShardBugs& tools = options.shard_bugs;
  return {
      {"shard-frontcheck", &state.writes_unserved},
      {"shard-stopexpires", &state.writes_while_stopped},
      {"shard-tryagain", &state.refuses_while_stopped},
      {"shard-lategrant", &state.ignores_expected},
      {"shard-servegranted", &state.serves_granted},
      {"shard-servewaiting", &state.serves_waiting},
      {"shard-nodoubt", &state.no_doubt},
      {"shard-untouched", &state.untouched},
      {"shard-lateowner", &state.lateowner},
      {"shard-lostwaiter", &state.lostwaiter},
      {"shard-loudsweep", &state.loudsweep},
      {"shard-earlysweep", &state.earlysweep},
      {"shard-noself", &options.mistakes.attempt.omits_self},
      {"shard-snapshotfork", &split.snapshotfork},
      {"shard-nogrant", &split.nogrant},
      {"shard-anychild", &split.anychild},
      {"shard-latecancel", &split.latecancel},
      {"shard-nocancel", &split.nocancel},
      {"shard-hearsay", &split.hearsay},
      {"shard-oldgrant", &split.oldgrant},
      {"shard-deaf", &split.deaf},
      {"shard-grandchild", &split.grandchild},
      {"shard-idlerow", &split.idlerow},
      {"shard-straggler", &split.straggler},
      {"shard-parentancestor", &split.parentancestor},
      {"shard-keepstable", &split.keepstable},
      {"shard-nofsync", &split.nofsync},
      {"shard-refork", &split.refork},
      {"shard-copyfiles", &split.copyfiles},
      {"shard-fullhint", &split.fullhint},
      {"shard-nofence", &tools.repair.nofence},
      {"shard-ghoststart", &tools.repair.ghoststart},
      {"shard-childfirst", &tools.repair.childfirst},
      {"shard-nosweep", &tools.repair.nosweep},
      {"shard-noepoch", &tools.repair.noepoch},
      {"shard-laterepair", &tools.laterepair},
      {"shard-checkfirst", &tools.checkfirst},
      {"shard-dumprange", &tools.dumprange},
      {"shard-noslot", &tools.noslot},
  };
}

}  // namespace

bool set_mistake(const std::string& name, node::Mistakes& mistakes) {
  bool known = false;
  for (const Mistake& mistake : known_mistakes(mistakes)) {
    if (name != mistake.name) continue;
    *mistake.flag = mistake.value;
    known = true;
  }
  return known;
}

bool set_mistake(const std::string& name, RunOptions& options) {
  for (const auto& [known, flag] : kCollectionMistakes) {
    if (name != known) continue;
    options.collection_faults.*flag = true;
    options.collections = true;
    return true;
  }
  for (const auto& [known, flag] : kDiskMistakes) {
    if (name != known) continue;
    options.disk_bugs.*flag = true;
    options.disks = true;
    return true;
  }
  for (const auto& [known, flag] : shard_mistakes(options)) {
    if (name != known) continue;
    *flag = true;
    options.shards = true;
    return true;
  }
  if (name != kOwnerLate) return set_mistake(name, options.mistakes);
  options.owners_late = true;
  return true;
}

std::vector<std::string> mistake_names() {
  node::Mistakes mistakes;
  std::vector<std::string> names;
  for (const Mistake& mistake : known_mistakes(mistakes)) {
    if (names.empty() || names.back() != mistake.name) names.emplace_back(mistake.name);
  }
  names.emplace_back(kOwnerLate);
  for (const auto& [name, flag] : kCollectionMistakes) names.emplace_back(name);
  for (const auto& [name, flag] : kDiskMistakes) names.emplace_back(name);
  RunOptions options;
  for (const auto& [name, flag] : shard_mistakes(options)) names.emplace_back(name);
  return names;
}

}  // namespace ram::sim
