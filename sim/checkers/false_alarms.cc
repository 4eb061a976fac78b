#include "sim/checkers/false_alarms.h"

#include <string>

namespace ram::sim {
namespace {

// The note `other-cluster` lasts for 15 s.
constexpr Duration kAlarmLastsMax = std::chrono::seconds(25);

bool is_false_alarm(const Place& place, const NodeStatus& status, HealthCode code) {
  switch (code) {
    case HealthCode::kNoJoin:
      return !place.join().empty();
    case HealthCode::kFewVoters:
      return status.voters >= 3;
    case HealthCode::kCopy:
    case HealthCode::kWrongCluster:
    case HealthCode::kShardUnserved:
    case HealthCode::kShardNew:
    case HealthCode::kDiskSlow:
    case HealthCode::kOtherCluster:
    case HealthCode::kDiskLow:
    case HealthCode::kSameName:
    case HealthCode::kOptionsIgnored:
    case HealthCode::kOptionsDiffer:
    case HealthCode::kLimitTooLow:
    case HealthCode::kShardSilent:
    case HealthCode::kShardDiffers:
    case HealthCode::kShardRival:
      return true;
    default:
      return false;
  }
}

std::string any_false_alarm(const Places& places) {
  for (const auto& place : places) {
    if (!place->lives()) continue;
    const NodeStatus status = place->status();
    for (const HealthReason& reason : status.reasons) {
      if (is_false_alarm(*place, status, reason.code)) return place->name() + ": " + reason.text;
    }
  }
  return {};
}

}  // namespace

void expect_no_false_alarm(World& world, const Places& places) {
  const WorldTime give_up = world.now() + kAlarmLastsMax;
  while (!world.failed()) {
    const std::string alarm = any_false_alarm(places);
    if (alarm.empty()) return;
    if (world.now() > give_up) world.fail("a false alarm outlasts the healing at " + alarm);
    world.run_until(world.now() + std::chrono::milliseconds(500));
  }
}

}  // namespace ram::sim
