// The inside of a NodeCore, for its own .cc files. It moves writes and reads through the log, and
// calls the other parts for each message, heartbeat and pass. Each part owns its state, and they
// share a LocalNode.
//
// node_core.cc has its life and its calls, core_pass.cc the passes, core_receive.cc what messages
// do, core_reads.cc what readers wait for, core_lead.cc what is done with each heartbeat,
// core_membership.cc how it takes on a cluster's state, core_time.cc how keys expire,
// core_reservations.cc reservations, core_disk.cc the data directory, core_shards.cc shards.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "consensus/ports.h"
#include "node/blocking/waiters.h"
#include "node/ephemeral/ephemeral_keys.h"
#include "node/expiry/cluster_clock.h"
#include "node/expiry/expiry.h"
#include "node/listeners/listeners.h"
#include "node/listeners/subscriber_counts.h"
#include "node/local_node.h"
#include "node/membership/administration.h"
#include "node/membership/cluster_level.h"
#include "node/membership/crash_notices.h"
#include "node/membership/failover.h"
#include "node/membership/incarnations.h"
#include "node/membership/membership.h"
#include "node/membership/quorum_recovery.h"
#include "node/membership/silence_marks.h"
#include "node/memory/memory_budget.h"
#include "node/memory/usage_sharing.h"
#include "node/node_core.h"
#include "node/outbox.h"
#include "node/peer/peer_message.h"
#include "node/persistence/disk_reports.h"
#include "node/progress/availability.h"
#include "node/reads/fences.h"
#include "node/reads/touched_keys.h"
#include "node/reads/waiting_reads.h"
#include "node/report/clock_report.h"
#include "node/report/reporter.h"
#include "node/shards/hints.h"
#include "node/shards/publish_forwarding.h"
#include "node/shards/shard_log.h"
#include "node/shards/shard_requests.h"
#include "node/shards/slot_sweep.h"
#include "node/shards/split.h"
#include "node/snapshots/snapshot_transfer.h"
#include "node/writes/own_records.h"
#include "node/writes/own_reservations.h"
#include "node/writes/replication_waits.h"
#include "node/writes/reservation_grants.h"

namespace ram::node {

class NodeCore::Inside final : public consensus::Transport,
                               public consensus::StateMachine,
                               public machine::ReplySink,
                               public Waiters::Port {
 public:
  Inside(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
         channels::Subscriptions& audience, changes::Watches& watches, const Clock& clock,
         Network& network, Log& log);
  ~Inside() override;

  // The parts that answer calls of NodeCore themselves.
  const LocalNode& node() const { return node_; }
  const Reporter& reporter() const { return reporter_; }
  const MemoryBudget& memory() const { return memory_; }
  Membership& membership() { return membership_; }
  CrashNotices& crashes() { return crashes_; }
  Waiters& waiters() { return waiters_; }
  QuorumRecovery& recovery() { return recovery_; }

  // Inputs (node_core.h).
  Remains take_remains();
  void take_over(Remains remains) { remains_ = std::move(remains); }
  void start(Instant now);
  void receive(Instant now, const Peer& from, SharedBytes frame);
  void link_up(Instant now, const std::string& address);
  void submit(Instant now, const std::shared_ptr<WriteGroup>& group, InReservation in = {});
  void reserve(Instant now, Reserve call);
  void release(Nonce reservation);
  WriteDone follow_commit(Instant now, Nonce reservation, WriteDone done) {
    return own_reservations_.follow_commit(now, reservation, std::move(done));
  }
  void fence(Instant now, Instant deadline, Trust trust, FenceDone done);
  void wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done);
  void look_at_clocks(const ClockReading& reading);
  void operate(Instant now, AdminKind kind, const std::string& name, Instant deadline,
               FenceDone done);
  void wait_for_copies(Instant now, size_t wanted, Instant deadline, ReplicationWaits::Done done);
  void wait_for_syncs(bool local, size_t others, Instant deadline, SyncsDone done);
  ShardReport shard_report(Instant now) const;
  void shard_admin(Instant now, ShardRequest request, Instant deadline, FenceDone done);
  void end_owners() { ephemeral_.end_owners(); }
  void on_time(Instant now);
  Instant next_deadline() const;
  void turn(Instant now);
  HeldRecords held_records() const;
  Instant writes_wait_until() const;
  void check_invariants() const;

  // Ports of the replica, and the machine's sink.
  void send(NodeId to, consensus::Message message) override;
  void on_log_changed(LogIndex from) override;
  void on_committed(LogIndex commit) override;
  void on_install(const consensus::SnapshotToken& token, NodeId from) override;
  void on_reply(Sequence sequence, const value::Reply& reply) override;
  void complete_write(Sequence sequence, const value::Reply& reply);
  void on_gap(Sequence first, Sequence last) override;

 private:
  // ---- calls (node_core.cc) ----
  // Why a call cannot be taken now; OK if it can.
  Status refusal(Instant now) const override;
  static Status no_majority();

  // ---- the port of the waiters (core_blocking.cc) ----
  bool is_leaving() const override;
  uint64_t last_arrival() const override;
  bool has_unsent_writes(uint64_t arrival) const override;
  void submit_pop(Instant now, HeadroomBuffer transaction, uint64_t series,
                  WriteDone done) override;
  void submit_repair(HeadroomBuffer transaction, WriteDone done) override;
  void read_barrier(Instant now, Instant deadline, bool needs_quorum, FenceDone done) override;

  // ---- passes (core_pass.cc) ----
  void follow_leadership(Instant now);
  void send_own_records(Instant now);
  void evict_keys(Instant now, const OwnRecords::Send& carry);
  void carry_record(Instant now, SharedBytes& record);
  // The writes of `origin` up to this number are applied, or stand in the log so that they will be.
  Sequence logged(NodeId origin) const;
  // Stamps `record`, in place if nobody else holds it.
  void submit_record(Instant now, SharedBytes& record);
  void append_record(Instant now, SharedBytes& record);
  void turn_ephemeral(Instant now);
  void turn_leases(Instant now);
  // Whether a client of this node could notice a delay of the next entry.
  bool has_waiting_clients() const;
  void send_messages(Instant now);
  bool is_long_apply_due();
  void send_before_applying(Instant now);
  void apply_visible();
  void apply_up_to(LogIndex visible);
  void turn_fences(Instant now);
  void compact(Instant now);
  void give_back();

  // ---- with each heartbeat (core_lead.cc) ----
  void heartbeat(Instant now);
  void close_sessions(Instant now);

  // ---- messages (core_receive.cc) ----
  // Resends what is in flight to `member`, whose route is new. A long write would otherwise wait
  // for its timeout, which assumes the slowest link.
  void resend_to(Instant now, NodeId member);
  // Forgets what the previous incarnation of `member` has asked for.
  void switch_incarnation(Instant now, NodeId member);
  // What came from `from`, straight or not.
  void take(Instant now, const Peer& from, Frame&& frame);
  template <class Message>
  void route(Instant now, const Peer& from, const Heading& heading, Message&& message);
  void on_message(Instant now, const Peer& from, const Heading& heading, RaftMessage&& message);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Ping& ping);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Pong& pong);
  void on_message(Instant now, const Peer& from, const Heading& heading, RecordForward&& forward);
  // Whether the leader's log has the writes of `origin` up to `last` already.
  bool is_copy(NodeId origin, Sequence last);
  void on_message(Instant now, const Peer& from, const Heading& heading, const FenceRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const FenceAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StableDemand& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const CopiesRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const CopiesAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, Relay&& relay);
  void on_message(Instant now, const Peer& from, const Heading& heading, const RelayLoss& loss);
  void on_message(Instant now, const Peer& from, const Heading& heading, const ClusterTime& told);
  void on_message(Instant now, const Peer& from, const Heading& heading, const SlowLink& link);
  void on_message(Instant now, const Peer& from, const Heading& heading, Subscribers&& told);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const SubscribersQuestion& question);
  void hear_leader(Instant now, NodeId from, Term term, const LeaderNews& news);
  void hear_member(Instant now, const Heading& heading, Term term, const MemberNews& news);

  // ---- what readers must wait for (core_reads.cc) ----
  void stage(LogIndex from);
  void forget_above(LogIndex last);

  // ---- cluster time and expiry (core_time.cc) ----
  ElapsedMs stamp_in_log() const;
  ElapsedMs count_time();
  std::chrono::milliseconds count_downtime();
  bool is_telling_downtime() const;
  bool may_have_missed_downtime() const;
  bool is_ending_outage() const;
  ElapsedMs time_known() const;
  SharedBytes record_of(const consensus::LogEntry& entry) const;
  void tell_time();
  void log_time(Instant now, std::chrono::milliseconds lag_max);
  void remove_overdue(std::string_view transaction, const WriteGroup& group, bool is_reserved);
  void remove_due(Instant now, const OwnRecords::Send& carry);

  // ---- reservations (core_reservations.cc) ----
  void turn_own_reservations(Instant now);
  bool may_start_reservation() const;
  void take_grant(Instant now, const ReservationGrant& grant);
  void send_release(Nonce reservation);
  // Submits a record of transactions, or holds it during another node's reservation.
  void submit_writes(Instant now, NodeId member, SharedBytes& record);
  void turn_grants(Instant now);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ReservationRequest& request);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ReservationGrant& grant);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ReservationRelease& release);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ReservationRenewal& renewal);
  void renew_grant(Instant now, NodeId holder, Nonce reservation);

  // ---- taking on a cluster's state (core_membership.cc) ----
  EphemeralKeys::Rules ephemeral_rules() const;
  void become_member(const machine::Parameters& parameters);
  void start_founded(Instant now);
  void turn_restart(Instant now);
  void install_snapshot(Instant now);
  void answer_from_sessions();
  // Tells waiters, listeners and owners of the slots that the machine serves now.
  void follow_served_slots();
  void found_anew(Instant now);

  // ---- the data directory (core_disk.cc) ----
  // Takes in what the disk has finished. False: the node is frozen or spent, and the pass ends.
  bool turn_disk(Instant now);
  // The node neither sends nor serves: it is loading, saving a recovery, or its disk has failed.
  bool is_frozen() const;
  // Starts a replica from what was loaded. Requires: Found::has_state.
  void start_from_disk(Instant now);

  // ---- shards (core_shards.cc) ----
  std::optional<LogIndex> append_shard_record(Instant now, SharedBytes record);
  void beat_shards(Instant now);
  // A `set shard` record was applied to the revision `before`. True: apply nothing further.
  bool on_shard_record(LogIndex index, Term term, Revision before);
  void on_shard_snapshot();
  bool stop_if_wrong_shard();
  void turn_shards(Instant now);
  void fork_child(Instant now);

  LocalNode node_;
  ReadGate& gate_;
  Remains remains_;
  std::unique_ptr<Persistence> persistence_;  // null: memory-only
  DiskReports disk_reports_{node_};
  MemoryBudget memory_;
  UsageSharing usage_sharing_{node_, memory_};

  // Writes and reads.
  TouchedKeys touched_;
  LogIndex claimed_;  // for the mistake earlyapplied
  OwnRecords own_;
  WorkEstimator estimator_;
  WorkEstimator apply_estimator_;  // for the writes of all nodes, just before they are applied
  // The replies of a record that has messages wait until those are delivered. Otherwise a
  // subscriber could unsubscribe after the publisher has its reply, and miss the message.
  std::vector<std::pair<Sequence, value::Reply>> held_replies_;
  OwnReservations own_reservations_;
  ReservationGrants grants_;
  Instant last_renewal_ = Instant::min();  // of any node's reservation, as far as is known here
  WaitingReads reads_;
  FenceRounds rounds_;  // that others' reads wait for, too
  ReplicationWaits replication_waits_;
  std::map<NodeId, Sequence> forwarded_;  // by origin: no later write is in this leader's log
  std::set<NodeId> closing_;              // sessions whose end was submitted
  Outbox outbox_;
  Waiters waiters_{*this};

  // Expiry, ephemeral keys, pub/sub and watches.
  ClusterClock cluster_clock_;
  Expiry expiry_;
  SilenceMarks silence_marks_;
  Failover failover_{node_, silence_marks_};
  EphemeralKeys ephemeral_;
  PublishForwarding forwarding_{node_, own_};
  Listeners listeners_;
  SubscriberCounts subscriber_counts_;

  SnapshotTransfer snapshots_;
  Membership membership_;
  CrashNotices crashes_{node_, membership_, grants_};
  Incarnations incarnations_{node_, membership_, crashes_, [this](Instant now, NodeId member) {
                               switch_incarnation(now, member);
                             }};
  Availability availability_;
  ClusterLevel level_;
  Administration admin_;
  QuorumRecovery recovery_;
  Reporter reporter_;

  ShardLog shard_log_{node_, silence_marks_, [this](Instant now, SharedBytes record) {
                        return append_shard_record(now, std::move(record));
                      }};
  SlotSweep slot_sweep_{node_, shard_log_, own_};
  ShardHints hints_{node_, shard_log_};
  Split split_{node_, shard_log_, hints_, membership_, reads_.asker()};
  ShardRequests shard_requests_{node_, shard_log_, hints_, membership_.admission()};
  bool are_shards_due_ = false;  // for a turn
  bool must_fork_ = false;

  ClockReport clock_report_;
  Instant next_heartbeat_{};
  Instant next_call_deadline_ = kNever;
};

}  // namespace ram::node
