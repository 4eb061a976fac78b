// --stay-while-needed: whether a stopping voter with a disk must keep voting, because the voters
// that are not stopping need it for their quorum (docs/internals/membership.md section 10).
//
// The voter decides by itself, so the rule holds under any leader, and without one. It probes the
// other voters, and counts on those that answer after they have had time to announce a stop of
// their own, and that have the entries which were committed when this stop began. Only availability
// depends on this rule: no write is lost if it errs.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "node/local_node.h"
#include "node/membership/obstacle.h"

namespace ram::node {

class Staying {
 public:
  enum class Verdict : uint8_t { kMayGo, kStays, kTimeIsUp };

  // The references outlive this object.
  Staying(LocalNode& node, const ObstacleOf& obstacle_of)
      : node_(node), obstacle_of_(obstacle_of) {}

  // `member` has announced that it stops or leaves. Requires, as do the next two: a replica.
  void on_announcement(Instant now, NodeId member);
  // Call this with each announcement of this node's own stop.
  void probe();
  // In each pass of a node that stops as a member. kMayGo without the option.
  Verdict turn(Instant now);

  // Sees each status report.
  void on_report(const Heading& heading, const StatusReport& report);

  // For the status; empty unless the last verdict was kStays.
  const std::string& waiting_for() const { return waiting_for_; }

 private:
  struct Announcements {
    Instant first;
    Instant last;
  };
  enum class Voter : uint8_t {
    kDown,
    kUnfit,     // it is not stopping, but is not known to acknowledge writes
    kFit,       // it is not stopping, and acknowledges writes
    kStopping,  // it may exit at any moment
    kStaying,   // it is stopping too, and will not go before this node
  };

  LogIndex known_commit() const;
  bool has_caught_up(NodeId voter) const;
  bool do_full_disks_stop_writes(Instant now) const;
  bool can_acknowledge(Instant now, const consensus::Server& voter) const;
  bool is_up(Instant now, const consensus::Server& voter) const;
  Voter state_of(Instant now, const consensus::Server& voter) const;
  // Empty: `members` does not need this node.
  std::string why_needed(Instant now, const consensus::Configuration& members) const;

  LocalNode& node_;
  const ObstacleOf& obstacle_of_;
  std::map<NodeId, Announcements> announced_;
  std::map<NodeId, LogIndex> acknowledged_;  // at least, by the leader's last report
  Instant since_ = kNever;                   // this node is stopping
  LogIndex commit_at_stop_;
  std::string waiting_for_;
  std::string logged_;  // the last `waiting_for_` in the log
  Instant next_log_ = kNever;
};

}  // namespace ram::node
