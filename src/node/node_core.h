// A node without sockets, threads or a clock: what production and the simulator both run.
//
// Inputs are method calls, each with the time at which it happens; outputs go to the Network, to
// the callbacks of the calls, and to the Store that readers look into. A pass is: any number of
// inputs, then turn(), which does the shared work once, in five phases (core_pass.cc).
//
// The core moves writes and reads through the log. Everything else belongs to its parts, which own
// their state and share a LocalNode. A call that concerns only one part goes to that part, as in
// core.membership().leave().
//
// The path of a write and of a read is in docs/internals/architecture.md; the pipeline is received,
// committed, stable, applied (docs/internals/read-leases.md section 2: last, c, sigma, a).
//
// One thread. Callbacks run inside the core's methods; they may call submit(), fence(),
// wait_applied(), reserve() and release(), nothing else.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "consensus/ports.h"
#include "lease/peer_clocks.h"
#include "node/blocking/waiters.h"
#include "node/core_options.h"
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
#include "node/memory/compactor.h"
#include "node/memory/memory_budget.h"
#include "node/memory/usage_sharing.h"
#include "node/outbox.h"
#include "node/peer/peer_message.h"
#include "node/persistence/disk_reports.h"
#include "node/persistence/log_admission.h"
#include "node/persistence/persistence.h"
#include "node/progress/availability.h"
#include "node/reads/fences.h"
#include "node/reads/touched_keys.h"
#include "node/reads/waiting_reads.h"
#include "node/report/clock_report.h"
#include "node/report/flush_log.h"
#include "node/report/reporter.h"
#include "node/shards/contacts.h"
#include "node/shards/hints.h"
#include "node/shards/publish_forwarding.h"
#include "node/shards/shard_log.h"
#include "node/shards/shard_requests.h"
#include "node/shards/slot_sweep.h"
#include "node/shards/split.h"
#include "node/snapshots/data_drop.h"
#include "node/snapshots/log_floor.h"
#include "node/snapshots/snapshot_transfer.h"
#include "node/writes/no_op_writes.h"
#include "node/writes/own_records.h"
#include "node/writes/own_reservations.h"
#include "node/writes/replication_waits.h"
#include "node/writes/reservation_grants.h"

namespace ram::node {

class NodeCore final : consensus::Transport,
                       consensus::StateMachine,
                       machine::ReplySink,
                       Waiters::Port {
 public:
  // `slot` is where readers of this process look, and `gate` says whether they may (read_path.h);
  // their content is replaced. `audience` hears what is published, `watches` what changes. All
  // outlive the core.
  // `clock` is asked for the wall-clock time alone.
  NodeCore(CoreOptions options, store::StoreSlot& slot, ReadGate& gate,
           channels::Subscriptions& audience, changes::Watches& watches, const Clock& clock,
           Network& network, Log& log);
  ~NodeCore() override;

  // ---- inputs: a turn() must follow ----

  void start(Instant now);

  // The leader saves a copy of the frame if the caller keeps no other reference to `bytes`.
  void receive(Instant now, const Peer& from, SharedBytes bytes);
  // The stream to `address` was made anew: what was sent on that lane before may be lost.
  void link_up(Instant now, const std::string& address, Lane lane = Lane::kLog);

  // One transaction, as ram::Batch encodes it. `done` is called exactly once, perhaps at once.
  // `allow_oom`: see Batch::allow_oom().
  void submit(Instant now, HeadroomBuffer transaction, Instant deadline, WriteDone done,
              bool allow_oom = false, owners::Writers writers = {}, InReservation in = {},
              Queueing queueing = {}, std::shared_ptr<const std::string> flushed_by = nullptr);
  // Several transactions, each as by the function above (writes/write_group.h).
  void submit(Instant now, const std::shared_ptr<WriteGroup>& group, InReservation in = {});
  void reserve(Instant now, ReserveCall call);
  // Harmless if the reservation has ended already.
  void release(Nonce reservation);

  // When it is OK, the store holds every write acknowledged anywhere before this call.
  void fence(Instant now, Instant deadline, Trust trust, FenceDone done);
  // When it is OK, the entry at `index` is visible, or is in the log no more: for a LocalRead.
  void wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done);
  // Calls `done` with how many other members hold what is applied here now: at `wanted`, or at the
  // deadline.
  void wait_for_copies(Instant now, size_t wanted, Instant deadline, ReplicationWaits::Done done);
  // The same for the nodes that have synced it.
  void wait_for_syncs(bool local, size_t others, Instant deadline, SyncsDone done);
  // Saves a snapshot that has everything applied so far. `done` is called once, perhaps at once.
  void save(FenceDone done);

  // Evicts the member called `name`, makes it the leader (no name: any other member), or raises the
  // cluster level. `done` is called once.
  void operate(Instant now, AdminKind kind, const std::string& name, Instant deadline,
               FenceDone done);
  // At the leader. OK: it has taken effect. kInvalid: it never will. After any other error, read
  // the report again and retry.
  void shard_admin(Instant now, ShardRequest request, Instant deadline, FenceDone done);

  // Once a heartbeat, now. If our clock was seen to misbehave, this node gives up its lease, and
  // hands over leadership, for good.
  void look_at_clocks(const ClockReading& reading);
  // Once a heartbeat, too. After a pause of its virtual machine, this node gives up its lease.
  void look_for_pause(Instant now);
  // Time passed. Call when next_deadline() is reached; harmless when early. `now` may be what had
  // been received by then, so that a long pass is no silence of others; all other times are to be
  // read from the clock, after what is handed in arrived.
  void on_time(Instant now);
  Instant next_deadline() const;

  // Ends a pass.
  void turn(Instant now);
  // Ends a pass whose only inputs were submit() calls. It proposes and sends those writes, with
  // any evictions and pops that are due, and applies nothing. If more is to be done,
  // next_deadline() asks for a turn() at once.
  // Requires: before those calls, no input awaited a turn(), and can_send_only() held.
  void send_only(Instant now);
  // Whether the node serves, nothing is due, and a new write would have to wait for a peer or disk.
  bool can_send_only(Instant now) const;
  // The same pair for a pass whose only input was one fence(). It sends the question, or the
  // leader's round. Neither it nor that fence() runs a callback.
  void ask_only(Instant now);
  bool can_ask_only(Instant now) const;

  // What this one leaves to the one after it, which frees it in small pieces; here it would be
  // freed at once. Afterwards this is only to be destroyed.
  Remains take_remains();
  void take_over(Remains remains) { remains_ = std::move(remains); }
  // The process's room has changed: CoreOptions::share_memory gives other shares from now on.
  void on_resize(size_t fitting_bytes);

  // ---- parts: a turn() must follow a call that changes one ----

  const LocalNode& node() const { return node_; }
  const Reporter& reporter() const { return reporter_; }
  const MemoryBudget& memory() const { return memory_; }
  Membership& membership() { return membership_; }
  const Membership& membership() const { return membership_; }
  QuorumRecovery& recovery() { return recovery_; }
  const QuorumRecovery& recovery() const { return recovery_; }
  CrashNotices& crash_notices() { return crashes_; }
  EphemeralKeys& ephemeral() { return ephemeral_; }
  Waiters& waiters() { return waiters_; }

  // ---- queries ----

  NodeStatus status(Instant now) const;
  // Only the leader knows the callers and the copies.
  ShardReport shard_report(Instant now) const;
  std::vector<TableInfo> tables() const;
  uint64_t table_size(std::string_view name) const;
  // Not OK: the core has stopped for good. kUnavailable: an I/O error; kInvalid: the data directory
  // or the cluster is of a newer version, or the cluster is too old.
  Status failure() const {
    return persistence_ && node_.failure().ok() ? persistence_->failure() : node_.failure();
  }
  // These are null, none or 0 until the node is a member.
  ClusterId cluster() const { return node_.cluster(); }
  LogIndex applied() const { return node_.applied(); }
  Level level() const { return node_.has_machine() ? node_.machine().level() : kLevelZero; }
  const consensus::Replica* replica() const {
    return node_.has_replica() ? &node_.replica() : nullptr;
  }
  const ShardTable* shards() const {
    return node_.has_machine() ? &node_.machine().shards() : nullptr;
  }
  LogIndex log_floor() const { return floor_.index(); }
  // What the store of a snapshot that arrives, or of a directory that is read, holds so far.
  size_t loading_bytes() const;
  // The reservations that this node grants as the leader, and the records that it holds back.
  const ReservationGrants& grants() const { return leadership_.grants; }
  // Before then no write times out, because a long reservation may have delayed it.
  Instant writes_wait_until() const { return last_renewal_ + node_.timeouts().reservation_grace; }

  // The checks that are too costly for every pass. Requires: no pass is under way.
  void check_invariants() const;

 private:
  // State that is valid for one term of this node as the leader. Each change of the leader or the
  // term replaces it; the nodes whose requests are dropped then send them again.
  struct Leadership {
    ReservationGrants grants;
    FenceRounds rounds = {};                    // for the read barriers of all members
    std::map<NodeId, Sequence> forwarded = {};  // by origin: no later write is in the log
    std::set<NodeId> closing = {};              // sessions whose end was submitted
  };

  // ---- the phases of a pass, in their order (core_pass.cc) ----
  enum class Standing : uint8_t { kHalted, kJoining, kReplicating };
  // False: the node is frozen or spent, and the pass ends.
  bool disk_phase(Instant now, bool may_load);
  Standing membership_phase(Instant now);
  void propose_phase(Instant now);
  void apply_phase(Instant now);
  void answer_phase(Instant now);
  void flush_log(Instant now);
  void turn_leases(Instant now);  // advances the stable index, too
  void compact(Instant now);
  // The log after it is needed for snapshot transfers.
  LogIndex claimed_log(Instant now);
  void give_back();

  // ---- ports of the replica, and the machine's sink (node_core.cc) ----
  void send(NodeId to, consensus::Message message) override;
  bool is_in_transit(Instant now, NodeId to) override;
  void on_log_changed(LogIndex from) override;  // core_reads.cc
  void on_committed(LogIndex /*commit*/) override {}
  void on_install(const consensus::SnapshotToken& token, NodeId from) override;
  void on_reply(Sequence sequence, const value::Reply& reply) override;
  void complete_write(Sequence sequence, const value::Reply& reply);
  void on_gap(Sequence /*first*/, Sequence /*last*/) override { own_.doubt(); }

  // ---- calls (node_core.cc) ----
  // Why a call cannot be taken now; OK if it can.
  Status refusal(Instant now) const override;
  // The same for an operator's request, which need not wait for the raise of old data.
  Status refusal_of_operators(Instant now) const;
  Status no_majority() const;
  Status no_raise() const;

  // ---- the port of the waiters (core_blocking.cc) ----
  bool is_leaving() const override;
  uint64_t last_arrival() const override;
  bool has_unsent_writes(uint64_t arrival) const override;
  void submit_pop(Instant now, HeadroomBuffer transaction, uint64_t series,
                  WriteDone done) override;
  void submit_repair(HeadroomBuffer transaction, WriteDone done) override;
  void read_barrier(Instant now, Instant deadline, bool needs_quorum, FenceDone done) override;

  // ---- from a write to the log (core_propose.cc) ----
  void turn_ephemeral(Instant now);
  void send_own_records(Instant now);
  void evict_keys(Instant now, const OwnRecords::Send& carry);
  void carry_record(Instant now, SharedBytes& record);
  // The writes of `origin` up to this number are applied, or stand in the log so that they will be.
  Sequence logged(NodeId origin) const;
  // Stamps `record`, in place if nobody else holds it.
  void submit_record(Instant now, SharedBytes& record);
  void append_record(Instant now, SharedBytes& record);
  void raise_revision_to_clock(Instant now);

  // ---- writes that need no commit (core_no_ops.cc) ----
  // For a reason other than the quorum or the memory limit.
  bool refuses_or_holds_writes() const;
  // Whether the waiting writes stay unsent, as they change nothing. Requires: a data directory.
  bool keeps_no_ops(const MemoryGate& gate, size_t window);
  void publish_write_limit();

  // ---- from the log to the store, and to the peers (core_apply.cc) ----
  bool has_standing_clients() const;
  void watch_use(Instant now);
  bool is_idle() const;
  void report_use(Instant now);
  void send_messages(Instant now);
  bool is_long_apply_due();
  void send_before_applying(Instant now);
  void apply_visible();
  void apply_up_to(LogIndex visible);
  void on_flushes(NodeId origin);

  // ---- elections and heartbeats (core_lead.cc) ----
  void report_quorum(Instant now);
  void follow_leadership(Instant now);
  void heartbeat(Instant now);
  void beat_as_any_node(Instant now);
  void beat_as_replica(Instant now);
  void beat_as_leader(Instant now);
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
  void on_message(Instant now, const Peer& from, const Heading& heading, const IdleNote& note);
  void on_message(Instant now, const Peer& from, const Heading& heading, const CopiesRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const CopiesAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, Relay&& relay);
  void on_message(Instant now, const Peer& from, const Heading& heading, const RelayLoss& loss);
  void on_message(Instant now, const Peer& from, const Heading& heading, const ClusterTime& told);
  void on_message(Instant now, const Peer& from, const Heading& heading, const SlowLink& link);
  void hear_leader(Instant now, NodeId from, Term term, const LeaderNews& news);
  void hear_clock(Instant now, const Heading& heading, Instant theirs, Instant echo);
  void hear_member(Instant now, const Heading& heading, Term term, const MemberNews& news);

  // ---- what readers must wait for (core_reads.cc) ----
  void forget_above(LogIndex last);
  void turn_fences(Instant now);
  void add_idle_barrier(Instant now);
  void send_questions(Instant now);
  LogIndex read_index() const;
  void answer_questions(Instant now);
  void take_answer(Nonce nonce, LogIndex index);

  // ---- cluster time and expiry (core_time.cc) ----
  ElapsedMs stamp_in_log() const;
  Duration read_raw_clock();
  ElapsedMs count_time();
  std::chrono::milliseconds count_downtime();
  void note_stamps(LogIndex from);
  void publish_time();
  bool may_have_ttls() const;
  bool may_have_missed_downtime() const;
  bool is_ending_outage() const;
  ElapsedMs time_known() const;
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
  void log_adopted_options(Instant now);
  void follow_fixed_options();
  void start_founded(Instant now);
  void install_snapshot(Instant now);
  void answer_from_sessions();
  // Tells waiters, listeners and owners of the slots that the machine serves now.
  void follow_served_slots();
  void found_anew(Instant now, bool has_every_write);

  // ---- staying within the room (core_room.cc) ----
  void renew_shares();
  void follow_shares(Instant now);
  void end_large_dumps();
  // Drops the old data if it must. False: the load has to wait for memory to be freed.
  bool make_room_for_load(Instant now);
  void drop_data();
  void beat_without_data(Instant now);
  void report_memory(NodeStatus& status) const;

  // ---- the data directory (core_disk.cc) ----
  // The node neither sends nor serves: it is loading, saving a recovery, or its disk has failed.
  bool is_frozen() const {
    return !node_.failure().ok() || (persistence_ && persistence_->freezes_node());
  }
  // The leader holds back records until its disk has caught up.
  bool waits_for_disk() const { return persistence_ && persistence_->leader().is_holding(); }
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
  OwnRecords own_;
  LogAdmission log_admission_{node_, disk_reports_, own_};
  WorkEstimator estimator_;
  WorkEstimator apply_estimator_;  // for the writes of all nodes, just before they are applied
  // The replies of a record that has messages wait until those are delivered. Otherwise a
  // subscriber could unsubscribe after the publisher has its reply, and miss the message.
  std::vector<std::pair<Sequence, value::Reply>> held_replies_;
  OwnReservations own_reservations_;
  Leadership leadership_;
  Term raised_in_;  // the last term in which this node logged the revision floor, or needed none
  // Since its start, this node has been part of a cluster that took writes, or was ready to.
  bool has_served_ = false;
  Instant last_renewal_ = Instant::min();  // of any node's reservation, as far as is known here
  Instant records_in_transit_ = Instant::min();  // when the link to the leader last had a backlog
  WaitingReads reads_;
  ReplicationWaits replication_waits_;
  Outbox outbox_;
  Waiters waiters_{*this};

  // Expiry, ephemeral keys, pub/sub and watches.
  ClusterClock cluster_clock_;
  Suspends suspends_;
  Expiry expiry_;
  SilenceMarks silence_marks_;
  Failover failover_{node_, silence_marks_};
  EphemeralKeys ephemeral_;
  PublishForwarding forwarding_{node_, own_};
  Listeners listeners_;
  Compactor compactor_{node_, listeners_};
  SubscriberCounts subscriber_counts_;

  SnapshotTransfer snapshots_;
  LogFloor floor_;
  LoadingRoom loading_room_{node_};
  Membership membership_;
  CrashNotices crashes_{node_, membership_, leadership_.grants};
  Incarnations incarnations_{node_, membership_, crashes_, [this](Instant now, NodeId member) {
                               switch_incarnation(now, member);
                             }};
  Availability availability_;
  ClusterLevel level_;
  Administration admin_;
  QuorumRecovery recovery_;
  Reporter reporter_;
  NoOpWrites no_ops_{node_, own_, reads_.asker(), reporter_};

  ShardLog shard_log_{node_, silence_marks_, [this](Instant now, SharedBytes record) {
                        return append_shard_record(now, std::move(record));
                      }};
  SlotSweep slot_sweep_{node_, shard_log_, own_};
  ShardHints hints_{node_, shard_log_};
  ShardContacts contacts_{node_, shard_log_, hints_, reporter_, memory_};
  Split split_{node_, shard_log_, hints_, membership_, reads_.asker()};
  ShardRequests shard_requests_{node_, shard_log_, hints_, membership_.admission(), availability_};
  bool are_shards_due_ = false;  // for a turn
  bool must_fork_ = false;

  ClockReport clock_report_;
  lease::PeerClocks peer_clocks_;
  FlushLog flush_log_{node_};
  bool is_replaying_ = false;  // entries that an earlier incarnation has applied
  Instant next_heartbeat_{};
  Instant next_call_deadline_ = kNever;
};

}  // namespace ram::node
