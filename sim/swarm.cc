#include "sim/swarm.h"

#include <sstream>

#include "sim/describe_frame.h"

namespace ram::sim {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

Duration draw(Random& random, Duration low, Duration high) {
  return Duration(static_cast<int64_t>(
      random.between(static_cast<uint64_t>(low.count()), static_cast<uint64_t>(high.count()))));
}

double draw_share(Random& random, double most) {
  return most * static_cast<double>(random.below(1'000)) / 1'000;
}

// Small enough that every edge is met within a second.
node::CoreLimits small_limits(Random& random) {
  node::CoreLimits limits;
  if (random.one_in(2)) limits.mailbox_calls = random.between(4, 64);
  if (random.one_in(3)) limits.mailbox_bytes = random.between(2'000, 20'000);
  if (random.one_in(2)) limits.record_bytes = random.between(100, 4'000);
  if (random.one_in(2)) limits.records_in_flight = random.between(1, 8);
  if (random.one_in(3)) limits.bytes_in_flight = random.between(1'000, 20'000);
  if (random.one_in(2)) limits.transactions_in_flight = random.between(1, 64);
  if (!random.one_in(3)) limits.log_entries = random.between(10, 200);
  if (random.one_in(3)) limits.log_bytes = random.between(8'000, 100'000);
  if (!random.one_in(3)) limits.state_piece_bytes = random.between(500, 8'000);
  if (random.one_in(2)) limits.message_entries = random.between(1, 16);
  return limits;
}

std::optional<lease::Times> draw_lease_times(Random random, const machine::Parameters& cluster) {
  if (random.one_in(3)) return std::nullopt;
  lease::Times times =
      lease::times_of(cluster.leases, cluster.failover_after, cluster.clock_drift_permille);
  times.lease = random.one_in(2) ? draw(random, cluster.failover_after, 2 * cluster.failover_after)
                                 : draw(random, cluster.failover_after, 6 * cluster.failover_after);
  times.short_lease = times.lease;
  // Who lagged gets its lease back soon, often.
  if (!random.one_in(3)) {
    times.backoff_min = draw(random, times.heartbeat, times.election);
    times.backoff_max = 2 * times.backoff_min;
  }
  return times;
}

MachineKind draw_machine_kind(Random& random) {
  const ClockDevice device = random.one_in(2) ? ClockDevice::kMarker : ClockDevice::kHostClock;
  switch (random.below(10)) {
    case 0:
    case 1:
      return {Evidence::kSteady};
    case 2:
      return {Evidence::kNamed, device};
    case 3:
    case 4:
      return {Evidence::kFound, device};
    case 5:
      return {Evidence::kFound};  // EC2
    default:
      return {Evidence::kNone};
  }
}

std::string describe_machines(const Swarm& swarm) {
  std::string text;
  for (size_t machine = 0; machine < swarm.machines.size(); ++machine) {
    const MachineKind& kind = swarm.machines[machine];
    text += "\n  machine" + std::to_string(machine + 1) + (kind.is_clone ? ", a clone" : "");
    text += kind.evidence == Evidence::kNone     ? ", without a guard"
            : kind.evidence == Evidence::kSteady ? ", steady"
            : kind.evidence == Evidence::kNamed  ? ", named"
                                                 : ", found";
    if (kind.device == ClockDevice::kMarker) text += " marker";
    if (kind.device == ClockDevice::kHostClock) text += " host clock";
    text += ":";
    for (size_t place = 0; place < swarm.places(); ++place) {
      if (swarm.first_machines[place] == machine) text += " place " + std::to_string(place);
    }
  }
  return text;
}

}  // namespace

Swarm draw_swarm(const World& world, size_t nodes, Duration length) {
  Random random = world.stream("swarm");
  Swarm swarm;
  const uint64_t dice = random.below(20);
  swarm.founders = dice == 0 ? 1 : dice < 12 ? 3 : 5;
  if (nodes != 0) swarm.founders = nodes;
  if (swarm.founders == 1) {
    swarm.joiners = random.between(0, 2);
  } else if (random.one_in(4)) {
    swarm.joiners = random.between(1, 2);
  }
  swarm.length = length;
  // Two cells and four tags, one of which equals the tag for any key.
  if (world.stream("gate").one_in(4)) swarm.gate_hash_bits = uint64_t{1} << 40 | 3;

  swarm.partitions = !random.one_in(3);
  swarm.one_way_cuts = random.one_in(2);
  swarm.flaky = random.one_in(2);
  swarm.crashes = !random.one_in(3);
  // One that founds alone and is gone comes back as a joiner, of nobody.
  swarm.founding_crashes = random.one_in(4) && swarm.founders > 1;
  swarm.pauses = random.one_in(2);
  swarm.drift = random.one_in(2);
  swarm.wall_jumps = random.one_in(4);
  swarm.strict_crashes = !random.one_in(4);
  swarm.fault_every = draw(random, milliseconds(150), seconds(3));
  swarm.outage_max =
      random.one_in(3) ? milliseconds(1) : draw(random, milliseconds(50), seconds(4));

  swarm.ordered = random.one_in(2);
  swarm.refuses_connections = world.stream("refusals").one_in(2);
  swarm.calm.delay_min = draw(random, microseconds(20), microseconds(500));
  swarm.calm.delay_max = swarm.calm.delay_min + draw(random, microseconds(50), milliseconds(4));
  if (random.one_in(4)) swarm.calm.delay_max += milliseconds(20);
  // Nothing, a little, or much; shuffling all frames makes more of them than any work does.
  swarm.calm.overtaken = random.one_in(3) ? 0 : draw_share(random, random.one_in(2) ? 0.02 : 0.3);
  swarm.rough = swarm.calm;
  swarm.rough.delay_max += random.one_in(2) ? milliseconds(30) : milliseconds(0);
  swarm.rough.late = random.one_in(2) ? 0 : draw_share(random, 0.05);
  swarm.rough.late_max = draw(random, milliseconds(10), seconds(2));
  swarm.rough.loss = random.one_in(3) ? 0 : draw_share(random, 0.2);
  swarm.rough.repeat = random.one_in(3) ? 0 : draw_share(random, 0.2);
  if (random.one_in(3)) {
    swarm.calm.replay = draw_share(random, 0.5);
    swarm.calm.replay_kind = random.below(kFrameKinds);
    swarm.calm.replay_max = draw(random, milliseconds(100), seconds(5));
    swarm.rough.replay = swarm.calm.replay;
    swarm.rough.replay_kind = swarm.calm.replay_kind;
    swarm.rough.replay_max = swarm.calm.replay_max;
  }
  if (random.one_in(4)) {
    swarm.calm.bytes_per_ms = random.between(500, 20'000);
    swarm.rough.bytes_per_ms = swarm.calm.bytes_per_ms;
  }

  if (random.one_in(3))
    swarm.parameters.failover_after = draw(random, milliseconds(200), seconds(1));
  // So short that owners are gone when the run ends.
  Random owners = world.stream("owners");
  swarm.parameters.owner_timeout =
      2 * swarm.parameters.failover_after + draw(owners, milliseconds(0), milliseconds(500));
  if (random.one_in(4)) swarm.parameters.voters_max = 3;
  swarm.parameters.leases = !random.one_in(8);
  if (random.one_in(3)) swarm.parameters.clock_drift_permille = random.one_in(2) ? 10 : 500;
  swarm.request_timeout =
      random.one_in(2) ? seconds(5) : draw(random, milliseconds(500), seconds(5));
  // Nodes of one cluster may have limits of their own.
  const bool small = random.one_in(2), each = random.one_in(2);
  swarm.limits.resize(swarm.places());
  if (small) swarm.limits.assign(swarm.places(), small_limits(random));
  for (size_t i = 0; each && i < swarm.places(); ++i) {
    swarm.limits[i] = random.one_in(2) ? small_limits(random) : node::CoreLimits();
  }
  // A stream of its own: what older seeds draw stays as it was.
  Random window = world.stream("window");
  for (node::CoreLimits& limits : swarm.limits) {
    if (window.one_in(2)) limits.replication_bytes = window.between(2'000, 20'000);
  }
  // So short that followers fall idle between two calls.
  Random idle = world.stream("idle");
  for (node::CoreLimits& limits : swarm.limits) {
    if (!idle.one_in(3)) limits.idle_after = draw(idle, milliseconds(1), milliseconds(200));
  }
  Random transfers = world.stream("transfers");
  for (node::CoreLimits& limits : swarm.limits) {
    if (transfers.one_in(2)) limits.transfer_log_entries = transfers.between(16, 400);
    if (transfers.one_in(2)) limits.transfer_log_bytes = transfers.between(8'000, 100'000);
    if (transfers.one_in(2)) limits.kept_bytes = transfers.between(100, 20'000);
  }
  Random compaction = world.stream("compaction");
  for (node::CoreLimits& limits : swarm.limits) {
    if (compaction.one_in(3)) limits.forced_compaction = compaction.between(10, 300);
  }
  swarm.pass_max = random.one_in(2) ? Duration(0) : draw(random, microseconds(10), milliseconds(2));
  swarm.timer_late = draw(random, microseconds(1), milliseconds(2));

  swarm.clients = random.between(1, 4);
  swarm.think_max = draw(random, milliseconds(50), milliseconds(500));
  swarm.read_step_max =
      random.one_in(2) ? milliseconds(1) : draw(random, Duration(0), milliseconds(100));
  swarm.value_bytes = random.one_in(3) ? random.below(400) : 0;
  swarm.bursts = random.one_in(3);
  swarm.reservations = world.stream("reserving").one_in(3);
  Random mutes = world.stream("mutes");
  swarm.mutes = mutes.one_in(3);
  Random ambushes = world.stream("ambushes");
  // Ambushes would mend what mutes cut.
  swarm.ambushes = !ambushes.one_in(3) && !swarm.mutes;
  if (swarm.ambushes) {
    // Undisturbed, and with clocks that differ by all that is allowed for.
    swarm.fault_every *= 3;
    if (ambushes.one_in(2)) {
      swarm.drift = true;
      swarm.parameters.clock_drift_permille = ambushes.one_in(2) ? 500 : 200;
    }
    if (swarm.joiners == 0 && ambushes.one_in(2)) ++swarm.joiners;
    if (ambushes.one_in(2)) swarm.parameters.voters_max = 3;
    swarm.limits.resize(swarm.places());
    swarm.read_step_in = ambushes.between(1, 8);
    if (ambushes.one_in(3)) {
      for (node::CoreLimits& limits : swarm.limits) limits.log_entries = ambushes.between(5, 30);
    }
    if (ambushes.one_in(3)) {
      for (node::CoreLimits& limits : swarm.limits) {
        limits.message_entries = ambushes.between(1, 3);
      }
    }
  }
  Random operations = world.stream("operations");
  swarm.operations = operations.one_in(2);
  // Who is given up for its silence is not known here, when it is asked who may crash.
  if (operations.one_in(3) && !swarm.crashes)
    swarm.evict_after = draw(operations, seconds(2), seconds(10));
  Random names = world.stream("names");
  swarm.named = names.one_in(6) && swarm.founders > 1;
  if (swarm.named && names.one_in(2)) swarm.doors_twice = names.between(1, swarm.founders);
  if (swarm.named && names.one_in(2)) swarm.doors_dead = names.between(1, 2);
  swarm.lease_times = draw_lease_times(world.stream("leases"), swarm.parameters);
  swarm.losses = world.stream("losses").one_in(6) && swarm.places() > 1;
  // Who says that the others are dead has waited for four elections: longer than leases last.
  if (swarm.losses && swarm.lease_times) {
    swarm.lease_times->lease =
        std::min(swarm.lease_times->lease, 2 * swarm.parameters.failover_after);
  }
  for (size_t i = 0; swarm.mutes && i < swarm.places(); ++i) {
    swarm.limits[i].log_bytes = node::CoreLimits().log_bytes;
    swarm.limits[i].log_entries =
        mutes.one_in(2) ? node::CoreLimits().log_entries : mutes.between(10, 20);
  }
  Random orphans = world.stream("orphans");
  swarm.orphans = orphans.one_in(3) && swarm.places() >= 3 && !swarm.mutes;
  for (size_t i = 0; swarm.orphans && i < swarm.places(); ++i) {
    swarm.limits[i].log_entries = orphans.between(10, 40);
  }
  Random forgetting = world.stream("forgetting");
  for (node::CoreLimits& limits : swarm.limits) {
    if (!forgetting.one_in(3)) continue;
    limits.log_forgotten_entries = std::max<size_t>(limits.log_entries / 6, 1);
    limits.log_forgotten_bytes = limits.log_bytes / 9;
  }
  if (world.stream("expiry rounds").one_in(2)) {
    for (node::CoreLimits& limits : swarm.limits) limits.expired_per_round = 4;
  }
  // Grants become short after a quiet minute, which is longer than a run.
  if (Random grants = world.stream("short grants"); grants.one_in(3)) {
    lease::Times times = swarm.times();
    times.lateness_window = draw(grants, times.heartbeat, 2 * times.election);
    swarm.lease_times = times;
  }
  Random watchdogs = world.stream("watchdogs");
  const bool has_watchdogs = watchdogs.one_in(2);
  for (size_t i = 0; has_watchdogs && i < swarm.places(); ++i) {
    if (!watchdogs.one_in(4)) swarm.watchdogs.insert(i);
  }
  Random votes = world.stream("votes");
  for (size_t i = swarm.founders; i < swarm.places(); ++i) {
    if (votes.one_in(3) && swarm.founders >= 3) swarm.non_voting.insert(i);
  }
  if (!votes.one_in(3)) {
    const auto timeouts = static_cast<int>(votes.between(1, 2));
    for (node::CoreLimits& limits : swarm.limits) limits.timeouts_before_demotion = timeouts;
  }
  // The engine takes each rejection for news and sends all that follows again. Without order a long
  // tail in small messages, of which many are overtaken and rejected, would multiply without end.
  if (swarm.bursts && !swarm.ordered) {
    for (node::CoreLimits& limits : swarm.limits) {
      limits.message_entries = node::CoreLimits().message_entries;
    }
  }
  return swarm;
}

void draw_disks(const World& world, Swarm& swarm) {
  Random random = world.stream("disks");
  const bool is_mixed = random.one_in(4);
  DiskSwarm& disk = swarm.disk;
  const uint64_t scale = random.between(1, 2);
  disk.sizes.page_bytes *= scale;
  disk.sizes.segment_bytes *= scale;
  disk.sizes.reserve_bytes *= scale;
  for (size_t i = 0; i < swarm.places(); ++i) {
    if (i == 0 || !is_mixed || !random.one_in(3)) swarm.disks.insert(i);
    swarm.limits[i].snapshot_log_bytes = disk.sizes.segment_bytes * random.between(2, 8);
  }
  // Faster than the network, or slower.
  disk.job_min = draw(random, microseconds(20), milliseconds(1));
  disk.job_max = disk.job_min + draw(random, Duration(0), milliseconds(random.one_in(2) ? 2 : 20));
  disk.is_unattended = true;
  disk.fault_every = draw(random, milliseconds(400), seconds(2));
  disk.stalls = random.one_in(2);
  disk.fills = random.one_in(2);
  disk.damage = random.one_in(2);
  disk.moves = random.one_in(4);
  // As with other crashes, the rule for losing a member does not foresee evictions for silence.
  if (is_mixed || disk.damage) swarm.evict_after = Swarm().evict_after;
}

void draw_rooms(const World& world, Swarm& swarm) {
  Random random = world.stream("rooms");
  swarm.rooms.resize(swarm.places());
  const bool is_mixed = random.one_in(2);
  for (size_t i = 0; i < swarm.places(); ++i) {
    node::CoreLimits& limits = swarm.limits[i];
    limits.short_log_entries = random.between(2, 30);
    limits.short_log_bytes = random.between(500, 20'000);
    if (is_mixed && random.one_in(2)) {
      limits.log_entries = kLogEntriesMax;
      limits.log_bytes = kLogBytesMax;
      continue;
    }
    // A simulated store holds a few slabs of each size, which makes some megabytes.
    const size_t data = random.one_in(4) ? random.below(size_t{8} << 20U) : 0;
    swarm.rooms[i] = MemoryShares::divide(data, random.between(150'000, 1'000'000));
  }
}

void draw_distance(const World& world, Swarm& swarm) {
  Random random = world.stream("distance");
  swarm.distance = draw(random, Duration(0), swarm.parameters.failover_after / 16);
  for (size_t i = 0; i < swarm.places(); ++i) {
    const bool is_far = random.one_in(3);
    if (is_far) swarm.far.insert(i);
    if (random.one_in(4) != is_far) swarm.no_read_lease.insert(i);
    if (random.one_in(4) != is_far) swarm.avoid_leading.insert(i);
  }
  // Like a burst, distance puts a long tail in flight; see the end of draw_swarm().
  for (node::CoreLimits& limits : swarm.limits) {
    if (!swarm.ordered) limits.message_entries = node::CoreLimits().message_entries;
  }
}

void draw_machines(const World& world, Swarm& swarm) {
  Random random = world.stream("machines");
  for (uint64_t count = random.between(2, 4); count > 0; --count) {
    swarm.machines.push_back(draw_machine_kind(random));
  }
  const bool begins_on_one = random.one_in(2);
  // The guard of one kernel comes after the other kinds of evidence.
  if (begins_on_one && swarm.machines[0].evidence != Evidence::kFound) {
    swarm.machines[0] = {Evidence::kNone};
  }
  if (random.one_in(6)) {
    swarm.machines[1] = swarm.machines[0];
    swarm.machines[1].is_clone = true;
    if (random.one_in(2)) swarm.machines.resize(2);
  }
  for (size_t i = 0; i < swarm.places(); ++i) {
    const bool is_on_first = begins_on_one && (i < swarm.founders || random.one_in(3));
    swarm.first_machines.push_back(is_on_first ? 0 : random.below(swarm.machines.size()));
  }
  swarm.moves = !random.one_in(4);
  // As with other crashes, the rule for losing a member does not foresee evictions for silence.
  if (swarm.moves) swarm.evict_after = Swarm().evict_after;
  // Swapped disks could move a majority.
  swarm.disk.moves = false;
}

std::string describe(const Swarm& swarm) {
  const auto ms = [](Duration duration) {
    return std::to_string(static_cast<double>(duration.count() / 1'000) / 1'000) + " ms";
  };
  std::ostringstream text;
  text << swarm.founders << " founders, ";
  if (swarm.named) {
    text << "by a name with " << swarm.doors_twice << " addresses twice and " << swarm.doors_dead
         << " dead, ";
  }
  text << swarm.joiners << " joiners (" << swarm.non_voting.size() << " non-voting), "
       << (swarm.ordered ? "ordered" : "loose") << " network of " << ms(swarm.calm.delay_min)
       << " to " << ms(swarm.calm.delay_max) << ", overtaken " << swarm.calm.overtaken
       << ", rough: late " << swarm.rough.late << " loss " << swarm.rough.loss << " repeat "
       << swarm.rough.repeat << "; faults every " << ms(swarm.fault_every) << ":"
       << (swarm.partitions ? " partitions" : "") << (swarm.one_way_cuts ? " one-way" : "")
       << (swarm.mutes ? " mutes" : "") << (swarm.flaky ? " flaky" : "")
       << (swarm.crashes ? " crashes" : "") << (swarm.founding_crashes ? " founding-crashes" : "")
       << (swarm.pauses ? " pauses" : "") << (swarm.drift ? " drift" : "")
       << (swarm.wall_jumps ? " wall-jumps" : "") << (swarm.ambushes ? " ambushes" : "")
       << (swarm.operations ? " operations" : "") << (swarm.reservations ? " reservations" : "")
       << (swarm.losses ? " losses" : "") << (swarm.orphans ? " orphans" : "")
       << (swarm.watchdogs.empty() ? "" : " watchdogs") << (swarm.levels.empty() ? "" : " upgrades")
       << "; failover " << ms(swarm.parameters.failover_after) << ", leases "
       << (swarm.parameters.leases ? ms(swarm.times().lease) : "off") << " at drift "
       << swarm.parameters.clock_drift_permille << ", voters " << swarm.parameters.voters_max
       << ", passes of " << ms(swarm.pass_max) << ", clients " << swarm.clients << " thinking "
       << ms(swarm.think_max);
  for (size_t i = 0; i < swarm.places(); ++i) {
    std::string traits = swarm.far.contains(i) ? " " + ms(swarm.distance) + " away" : "";
    if (swarm.no_read_lease.contains(i)) traits += " --no-read-lease";
    if (swarm.avoid_leading.contains(i)) traits += " --avoid-leading";
    if (!traits.empty()) text << ", place " << i << traits;
  }
  if (swarm.calm.replay > 0 && !swarm.ordered) {
    text << ", replays " << swarm.calm.replay << " of kind " << swarm.calm.replay_kind;
  }
  text << describe_machines(swarm);
  if (!swarm.disks.empty()) {
    text << "\n  disks at";
    for (const size_t place : swarm.disks) text << " node" << place + 1;
    text << ", segments of " << swarm.disk.sizes.segment_bytes << ", jobs of up to "
         << ms(swarm.disk.job_max);
  }
  for (const node::CoreLimits& limits : swarm.limits) {
    text << "\n  mailbox " << limits.mailbox_calls << "/" << limits.mailbox_bytes
         << ", record bytes " << limits.record_bytes << ", in flight " << limits.records_in_flight
         << "/" << limits.bytes_in_flight << "/" << limits.transactions_in_flight << ", log "
         << limits.log_entries << "/" << limits.log_bytes << " less "
         << limits.log_forgotten_entries << "/" << limits.log_forgotten_bytes << ", piece "
         << limits.state_piece_bytes << ", message entries " << limits.message_entries
         << ", window " << limits.replication_bytes << ", for transfers "
         << limits.transfer_log_entries << "/" << limits.transfer_log_bytes << ", kept "
         << limits.kept_bytes;
  }
  for (const MemoryShares& room : swarm.rooms) {
    text << "\n  room for ";
    room.is_tight() ? text << room.store_while_loading() << " while loading, log " << room.log
                    : text << "all";
  }
  return text.str();
}

}  // namespace ram::sim
