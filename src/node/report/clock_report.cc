#include "node/report/clock_report.h"

#include <string>

namespace ram::node {
namespace {

using Kind = lease::ClockFinding::Kind;

// An overloaded machine has many pauses in a row.
constexpr Duration kBetweenPauses = std::chrono::seconds(10);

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

}  // namespace

void ClockReport::say(Instant now, const lease::ClockFinding& found, Duration lease_length,
                      Log& log) {
  switch (found.kind) {
    case Kind::kNone:
      return;
    case Kind::kPause:
      if (pause_said_ != Instant::min() && now - pause_said_ < kBetweenPauses) return;
      pause_said_ = now;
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

}  // namespace ram::node
