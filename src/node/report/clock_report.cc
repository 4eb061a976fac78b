#include "node/report/clock_report.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

using Kind = lease::ClockFinding::Kind;

// An overloaded machine has many pauses in a row.
constexpr Duration kBetweenPauses = std::chrono::seconds(10);
// A guard comes and goes while members join or restart, and a leader without one may hand over.
constexpr Duration kSettling = std::chrono::seconds(1);

bool is_time_to_repeat(Instant& said, Instant now) {
  if (said != Instant::min() && now - said < kBetweenPauses) return false;
  said = now;
  return true;
}

std::string in_ms(Duration duration) {
  return std::to_string(std::chrono::round<std::chrono::milliseconds>(duration).count()) + " ms";
}

std::string misbehaviour(const lease::ClockFinding& found) {
  switch (found.kind) {
    case Kind::kBack:
      return "CLOCK_BOOTTIME went back by " + in_ms(found.by);
    case Kind::kStep:
      return "CLOCK_BOOTTIME fell back by " + in_ms(found.by) + " against CLOCK_MONOTONIC";
    default:
      return "CLOCK_MONOTONIC advanced by " + in_ms(found.by) + " while CLOCK_MONOTONIC_RAW did " +
             in_ms(found.against) + ", which exceeds this node's share of --clock-drift";
  }
}

// For a cluster that is mostly on this machine, which one member can cost its local reads.
std::string member_elsewhere(const LocalNode& node) {
  const std::vector<consensus::Server>& members = node.replica().latest().servers;
  const auto is_elsewhere = [&node](const consensus::Server& member) {
    return !node.options().kernel.has(incarnation_of(member));
  };
  const auto elsewhere = static_cast<size_t>(std::ranges::count_if(members, is_elsewhere));
  if (elsewhere == 0 || 2 * elsewhere >= members.size()) return {};
  const std::optional<MemberDescription> first =
      decode_description(std::ranges::find_if(members, is_elsewhere)->description);
  if (!first) return {};
  return "That would not matter if all members ran on this machine, but " + first->name +
         " runs elsewhere, has not restarted since a reboot, or is not upgraded yet. ";
}

std::string why_unguarded(const LocalNode& node, const lease::PauseWitness& witness) {
  const lease::PauseDevices& devices = witness.devices();
  if (devices.evidence == lease::Evidence::kNone) {
    return "this node would not notice a pause of its machine. " + member_elsewhere(node) +
           devices.cure;
  }
  if (!witness.is_unreliable()) {
    return "the members have the same boot id but different clocks, as clones of a memory "
           "snapshot do. For local reads, reboot their machines one after the other";
  }
  return "the clock device " + devices.description +
         " is unreliable: " + std::to_string(lease::PauseWitness::kPausesInARowMax) +
         " checks in a row failed, were slow or showed a pause. The node uses it again after a "
         "minute without that; check the host's clock and load, and --clock-drift";
}

}  // namespace

std::string describe_guard(const LocalNode& node, const lease::PauseWitness& witness) {
  const lease::Guard guard =
      node.has_replica() ? node.leases().guard() : witness.guard(/*is_one_kernel=*/false);
  if (guard == lease::Guard::kOneKernel) {
    return "none; not needed while all members share this machine";
  }
  if (guard != lease::Guard::kNone) return witness.devices().description;
  // Without members, it does not know yet whether they share its machine.
  if (!node.has_replica() || !node.leases().times().on) return "none";
  // A device would not make its reads local.
  if (!node.options().wants_local_reads || node.options().no_read_lease) return "none";
  return "none found, so reads ask the leader: " + why_unguarded(node, witness);
}

void ClockReport::say(Instant now, const lease::ClockFinding& found, Duration lease_length,
                      Log& log) {
  switch (found.kind) {
    case Kind::kNone:
      return;
    case Kind::kPause:
      if (!is_time_to_repeat(pause_said_, now)) return;
      return log.warning(
          "this node did not run for " + in_ms(found.by) + ", longer than a lease (" +
          in_ms(lease_length) +
          "), so its read lease has expired; unless it was paused, its machine is overloaded");
    case Kind::kSuspend:
      return log.warning("this machine slept for about " + in_ms(found.by) +
                         ": the node drops its lease and asks for another");
    case Kind::kWallLeap:
      return log.warning("the wall clock was set ahead by " + in_ms(found.by) +
                         ": the machine may have been paused, so the node drops its lease and "
                         "asks for another (docs/concepts/consistency.md)");
    case Kind::kBack:
    case Kind::kStep:
    case Kind::kRate:
      return log.error(
          "this node's clock misbehaves: " + misbehaviour(found) +
          "; it reads through the leader, and cannot be the leader, until it is restarted");
  }
}

void ClockReport::say_paused(Instant now, const lease::Pause& pause, Log& log) {
  if (!pause.is_certain || !is_time_to_repeat(machine_pause_said_, now)) return;
  const std::string missed =
      pause.missed > Duration() ? ", and its clock missed " + in_ms(pause.missed) : "";
  log.warning("the clock device shows that this virtual machine was paused or migrated" + missed +
              "; the node has not used its read lease since, and asks for a new one");
}

void ClockReport::follow_reads(Instant now, NoLease why, const LocalNode& node,
                               const lease::PauseWitness& witness) {
  if (std::exchange(why_, why) != why) why_since_ = now;
  if (why == said_ || now - why_since_ < kSettling || !node.clock_trusted()) return;
  if (why == NoLease::kClock) {
    node.log().warning("reads ask the leader, because " + why_unguarded(node, witness));
  } else if (why == NoLease::kLeaderHasNone) {
    node.log().warning(
        "reads ask the leader, because the leader cannot rely on its clock, and grants no read "
        "leases; `ram status` at the leader says what to do");
  } else if (why == NoLease::kHolds) {
    node.log().info("reads are local again; clock device: " + describe_guard(node, witness));
  } else {
    return;
  }
  said_ = why;
}

void ClockReport::say_stalled(Instant now, const std::string& name, Duration missed, Log& log) {
  ++stalls_;
  std::erase_if(stall_said_,
                [now](const auto& said) { return now - said.second >= kBetweenPauses; });
  if (!stall_said_.try_emplace(name, now).second) return;
  log.warning("the clock of " + name + " stood still for about " + in_ms(missed) +
              ", by this node's clock: its virtual machine was probably paused. If that node "
              "assumed that it needs no clock device, local reads may have been stale; see `ram "
              "status` there, and docs/operating/virtual-machines.md");
}

}  // namespace ram::node
