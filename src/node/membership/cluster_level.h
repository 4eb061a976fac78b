// The cluster level (base/level.h): which features all members support, and when the leader raises
// it (docs/internals/membership.md section 8).
//
// One thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "node/local_node.h"
#include "node/membership/level_watch.h"
#include "node/membership/membership.h"

namespace ram::node {

// All methods require a replica.
class ClusterLevel {
 public:
  // Appends a record to the leader's log.
  using Submit = std::function<void(Instant now, SharedBytes& record)>;

  // The references outlive this object.
  ClusterLevel(LocalNode& node, const Membership& membership, Submit submit)
      : node_(node),
        membership_(membership),
        submit_(std::move(submit)),
        level_watch_(node.options().evict_after) {}

  std::string why_too_new(std::string_view transaction) const;
  std::string what_level_waits_for() const;
  // Completes "this node waits for". Requires: LocalNode::awaits_raise().
  std::string what_raise_waits_for() const;

  // This node has become the leader.
  void on_elected(Instant now) { level_watch_.hold_until(now + node_.timeouts().silence); }
  // With each heartbeat.
  void watch_level(Instant now);
  std::string raise(Instant now);

 private:
  void raise_to(Instant now, Level level);
  void log_wait_for_raise(Instant now);

  LocalNode& node_;
  const Membership& membership_;
  const Submit submit_;
  LevelWatch level_watch_;
  Instant next_wait_log_ = kNever;
};

}  // namespace ram::node
