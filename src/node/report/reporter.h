// Status reports about this node and the other members. It only reads the other parts.
//
// One thread.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "node/local_node.h"
#include "node/membership/cluster_level.h"
#include "node/membership/membership.h"
#include "node/progress/availability.h"
#include "node/reads/waiting_reads.h"
#include "node/report/cluster_view.h"
#include "node/report/election_count.h"
#include "node/report/memory_pressure.h"
#include "node/report/resource_view.h"
#include "node/report/state_times.h"
#include "node/report/verdict.h"
#include "node/report/write_delays.h"
#include "node/writes/reservation_grants.h"

namespace ram::node {

class Reporter {
 public:
  // All references outlive this object.
  Reporter(LocalNode& node, const Membership& membership, const Availability& availability,
           const SnapshotTransfer& snapshots, const ClusterLevel& level, const ReadGate& gate,
           const WaitingReads& reads, const OwnRecords& own, const ReservationGrants& grants,
           const MemoryBudget& memory)
      : node_(node),
        membership_(membership),
        availability_(availability),
        snapshots_(snapshots),
        level_(level),
        gate_(gate),
        reads_(reads),
        own_(own),
        grants_(grants),
        memory_(memory) {}

  // `is_called_as_shard`: another shard has sent this node a hint.
  NodeStatus status(Instant now, bool is_called_as_shard = false) const;
  std::vector<Member> members(Instant now) const;
  Digest digest() const;
  bool is_reachable(NodeId member) const { return !view_.unreachable_since(member); }
  // Why `member` cannot acknowledge a write now (obstacles.cc). Requires: a replica.
  Obstacle obstacle_of(Instant now, const consensus::Server& member) const;
  // Tells the operator why there is no quorum: which members are missing, and what this node has.
  // Requires: a replica.
  std::string why_no_quorum(Instant now) const;
  // The unreachable voters that are running.
  Rejections rejecting_voters() const;

  void start(Instant now) { started_ = now; }
  void count_write() { ++writes_done_; }
  // Requires: a replica. Call with each heartbeat, and when the leader or the quorum changes.
  void look_at_members(Instant now);
  // Sees each message of this cluster.
  void on_contact(Instant now, NodeId from, const PeerMessage& message) {
    view_.on_contact(node_.context(now), from, message);
    if (const auto* raft = std::get_if<RaftMessage>(&message)) elections_.on_message(raft->message);
  }
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const StatusReport& report);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ResourceReport& report);
  NoLease why_no_lease(Instant now) const;

 private:
  // The other members, as a node without a quorum sees them.
  struct Absences {
    std::string silent;  // their names
    std::string empty;   // the names of those that have restarted empty
    Rejections running;
    bool has_other_copy = false;  // a member answers, or is running
    bool is_majority_running = false;
    bool is_majority_gone = false;  // too many voters have restarted empty
  };

  // All but the third require a replica (lost_quorum.cc).
  Absences absences(Instant now) const;
  std::string warning_of_last_copy(const Absences& absent) const;
  std::string advice_for_empty_voters(Instant now) const;
  void log_last_copy(Instant now);

  std::string why_not_gone(Instant now) const;
  // The status without its verdict.
  NodeStatus figures(Instant now) const;
  std::vector<Finding> findings(Instant now, const NodeStatus& status,
                                bool is_called_as_shard) const;
  // Both require a replica (server_notes.cc).
  void look_for_server_notes(Instant now);
  void add_server_notes(Instant now, const NodeStatus& status, std::vector<Finding>& found) const;
  // Requires: a replica (fleet_notes.cc).
  void add_fleet_notes(Instant now, const NodeStatus& status, std::vector<Finding>& found) const;
  void share_resources(Instant now);
  void add_candidates(Instant now, std::vector<Member>& members) const;
  NoLease why_no_lease(Instant now, NodeId member) const;
  void report_delays(Instant now, NodeStatus& status) const;
  void report_health(NodeStatus& status) const;
  // Requires: a replica, and a status with its verdict.
  void report_obstacles(Instant now, NodeStatus& status) const;
  bool promotion_is_near(const consensus::Server& member) const;
  MemberState state_of(Instant now, const consensus::Server& member) const;
  MemberStatus self_reported(NodeId member) const;
  std::vector<MemberStatus> member_statuses(Instant now) const;
  Instant last_heard(NodeId member) const;

  LocalNode& node_;
  const Membership& membership_;
  const Availability& availability_;
  const SnapshotTransfer& snapshots_;
  const ClusterLevel& level_;
  const ReadGate& gate_;
  const WaitingReads& reads_;
  const OwnRecords& own_;
  const ReservationGrants& grants_;
  const MemoryBudget& memory_;

  StateTimes state_times_;
  ClusterView view_;
  MemoryPressure memory_pressure_;
  ResourceView resources_;
  ElectionCount elections_;
  WriteDelays write_delays_;
  uint64_t damaged_files_ = 0;  // at the last look
  Instant damage_noted_until_ = Instant::min();
  std::string logged_last_copy_;
  Instant started_{};
  uint64_t writes_done_ = 0;
  // This node has been a member with no promotion to wait for. It stays `ok` during a later one.
  bool has_its_role_ = false;
};

}  // namespace ram::node
