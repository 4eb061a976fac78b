// How far the log's last timestamp may lag behind cluster time while any key or field has a TTL.
//
// A crash of all nodes loses that lag, which extends every TTL by as much. But each stamp costs
// every durable node a sync, so an idle leader stamps rarely while all deadlines are distant.
// A clean stop first brings the lag within kStampIntervalMin.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "node/local_node.h"
#include "node/membership/departure.h"

namespace ram::node {

inline constexpr std::chrono::milliseconds kStampIntervalMin = std::chrono::seconds(2);
inline constexpr std::chrono::milliseconds kStampIntervalMax = std::chrono::seconds(60);

// A hundredth of the wait for the nearest deadline.
constexpr std::chrono::milliseconds stamp_interval(ElapsedMs time, ElapsedMs nearest_deadline) {
  const std::chrono::milliseconds wait(static_cast<int64_t>(std::max(nearest_deadline, time)) -
                                       static_cast<int64_t>(time));
  return std::clamp(wait / 100, kStampIntervalMin, kStampIntervalMax);
}

inline bool is_any_stopping(const LocalNode& node, const Departure& departure, Instant now) {
  return departure.begun() || !departure.is_the_last(now, node.timeouts());
}

// The interval at a leader. It is shortest while a member stops, because that may end the quorum,
// and with --count-downtime, which takes the age of the last stamp for the length of an outage.
inline std::chrono::milliseconds stamp_interval(const LocalNode& node, const Departure& departure,
                                                Instant now) {
  if (is_any_stopping(node, departure, now) || node.options().count_downtime) {
    return kStampIntervalMin;
  }
  return stamp_interval(node.slot().time(), node.slot().current().next_deadline());
}

// Whether this node has applied a stamp that is recent enough for it to stop.
inline bool has_recent_stamp(const LocalNode& node) {
  const std::chrono::milliseconds lag(static_cast<int64_t>(node.slot().time()) -
                                      static_cast<int64_t>(node.machine().elapsed()));
  return lag <= kStampIntervalMin || !node.slot().current().has_deadlines();
}

}  // namespace ram::node
