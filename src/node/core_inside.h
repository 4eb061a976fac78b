// The inside of a NodeCore, for its own .cc files: it joins the parts, which own what they know and
// are handed a Context, and keeps what they share: the engine, the machine, how far the log is
// visible.
//
// node_core.cc has its life and its calls, core_pass.cc the passes, core_receive.cc what messages
// do, core_reads.cc what readers wait for, core_lead.cc what is done with each heartbeat,
// core_membership.cc how a node becomes a member, core_states.cc how states get from one to
// another, core_leaving.cc how a node goes, core_levels.cc what the members may use together,
// core_errands.cc what operators ask for, core_recovery.cc how it goes on alone, core_time.cc how
// keys end, core_report.cc what it says of itself.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "consensus/ports.h"
#include "machine/snapshot_codec.h"
#include "node/context.h"
#include "node/ends/cluster_clock.h"
#include "node/ends/expiry.h"
#include "node/listeners/headcounts.h"
#include "node/listeners/listeners.h"
#include "node/membership/admission.h"
#include "node/membership/departure.h"
#include "node/membership/errands.h"
#include "node/membership/founding.h"
#include "node/membership/hand_over.h"
#include "node/membership/joining.h"
#include "node/membership/leader_watch.h"
#include "node/membership/level_watch.h"
#include "node/membership/other_clusters.h"
#include "node/membership/own_orders.h"
#include "node/membership/recovery.h"
#include "node/membership/removal.h"
#include "node/membership/silence_marks.h"
#include "node/memory/memory_budget.h"
#include "node/node_core.h"
#include "node/outbox.h"
#include "node/owned/owned_keys.h"
#include "node/peer/member_description.h"
#include "node/peer/peer_message.h"
#include "node/peer/peers.h"
#include "node/reads/fences.h"
#include "node/reads/freshness.h"
#include "node/reads/leases.h"
#include "node/reads/touched_keys.h"
#include "node/reads/waiting_reads.h"
#include "node/report/clock_report.h"
#include "node/report/cluster_view.h"
#include "node/report/memory_pressure.h"
#include "node/report/state_times.h"
#include "node/states/fetching.h"
#include "node/states/pacing.h"
#include "node/states/state_transfer.h"
#include "node/writes/copies.h"
#include "node/writes/own_records.h"

namespace ram::node {

class NodeCore::Inside final : public consensus::Transport,
                               public consensus::StateMachine,
                               public machine::ReplySink {
 public:
  Inside(CoreOptions options, store::StoreSlot& slot, ReadGate& gate, channels::Audience& audience,
         changes::Watches& watches, const Clock& clock, Network& network, Log& log);
  ~Inside() override;

  // Inputs (node_core.h).
  Remains take_remains();
  void start(Instant now);
  void receive(Instant now, const Peer& from, SharedBytes frame);
  void link_up(Instant now, const std::string& address);
  void resolved(Instant now, const std::string& name, std::vector<std::string> addresses);
  void submit(Instant now, Parcel transaction, Instant deadline, WriteDone done, bool allow_oom,
              owners::Writers writers);
  void fence(Instant now, Instant deadline, Trust trust, FenceDone done);
  void wait_applied(Instant now, LogIndex index, Instant deadline, FenceDone done);
  void look_at_clocks(const ClockReading& reading);
  void leave();
  void recover(Instant now, bool others_are_dead, Recovery::Done done);
  void operate(Instant now, ErrandKind kind, const std::string& name, Instant deadline,
               FenceDone done);
  void wait_for_copies(Instant now, size_t wanted, Instant deadline, Copies::Done done);
  void on_time(Instant now);
  Instant next_deadline() const;
  void turn(Instant now);

  // Reports.
  NodeStatus status(Instant now) const;
  std::vector<Member> members(Instant now) const;
  void add_candidates(Instant now, std::vector<Member>& members) const;
  Digest digest() const;
  // Until when this node has every acknowledged write; the second is for people, 0: not known.
  Instant has_all_until(Instant now) const;
  WallMs complete_until(Instant now) const;
  Former former() const;
  NoLease why_no_lease(Instant now) const;
  NoLease why_no_lease(Instant now, NodeId member) const;
  void report_delays(NodeStatus& status) const;
  bool standbys_will_vote() const;
  MemberState state_of(Instant now, const consensus::Server& member) const;
  MemberStatus self_reported(NodeId member) const;
  std::vector<MemberStatus> member_statuses(Instant now) const;
  void report_health(NodeStatus& status) const;
  Instant last_heard(NodeId member) const;
  // Requires: a replica. For people: who is missing, and what is here.
  std::string why_no_quorum(Instant now) const;
  void look_at_members(Instant now);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StatusReport& m);

  static Status no_majority();

  // Ports of the replica, and the machine's sink.
  void send(NodeId to, consensus::Message message) override;
  void on_log_changed(LogIndex from) override;
  void on_committed(LogIndex commit) override;
  void on_install(const consensus::SnapshotToken& token, NodeId from) override;
  void on_reply(Sequence sequence, const value::Reply& reply) override;
  void on_gap(Sequence first, Sequence last) override;

  void check_invariants() const;

  // What is below belongs to the .cc files named above.

  bool spent() const { return founding_.abandoned() || departure_.expelled(); }
  bool uncommitted() const { return founding_.phase() == Phase::kFresh && !fetching_.under_way(); }
  bool leads() const { return replica_ && replica_->is_leader(); }
  NodeId leader() const { return replica_ ? replica_->leader() : NodeId(); }
  // For the parts. Requires: replica_.
  Context context(Instant now) { return {now, failover_after_, *replica_, peers_, log_}; }
  // For how long no leader was heard. Requires: replica_.
  Duration silence(Instant now) const;
  bool no_quorum(Instant now) const;

  // ---- calls (node_core.cc) ----
  // Why a call cannot be taken now; OK if it can.
  Status refusal(Instant now) const;

  // ---- passes (core_pass.cc) ----
  void follow_leadership(Instant now);
  void send_own_records(Instant now);
  void evict_keys(Instant now, const OwnRecords::Send& carry);
  void carry_record(Instant now, SharedBytes& record);
  // The writes of `origin` up to this number are applied, or stand in the log so that they will be.
  Sequence logged(NodeId origin) const;
  // Stamps `record`, in place if nobody else holds it.
  void submit_record(Instant now, SharedBytes& record);
  void turn_owned(Instant now);
  void turn_leases(Instant now);
  void apply_visible();
  void apply_up_to(LogIndex visible);
  void turn_fences(Instant now);
  void compact(Instant now);
  void give_back();

  // ---- with each heartbeat (core_lead.cc) ----
  void heartbeat(Instant now);
  void set_entry_terms();
  void manage(Instant now);
  std::string what_changes(Instant now, const consensus::Configuration& next) const;
  void mark_silent_nodes(Instant now);
  void evict_marked_members(Instant now);
  void close_sessions(Instant now);

  // ---- going, and moving leadership (core_leaving.cc) ----
  bool may_lead(Instant now, const consensus::Server& server) const;
  void begin_hand_over(Instant now, NodeId to);
  void turn_hand_over(Instant now);
  bool someone_stays(Instant now) const;
  bool nobody_else_is_there(Instant now) const;
  void turn_leaving(Instant now);
  void withdraw(Instant now);
  Leaving how_far_gone() const;
  void say_farewell(Instant now, Leaving when);
  bool is_member() const;
  void seek_word(Instant now);
  void tell_removed(NodeId who);
  void be_removed();

  // ---- what the members may use together (core_levels.cc) ----
  Level level_in_log() const;
  std::string why_too_new(std::string_view transaction) const;
  std::string what_level_waits_for() const;
  void watch_level(Instant now);
  void raise_to(Instant now, Level level);
  std::string raise(Instant now);
  bool has_own_order(NodeId member) const;

  // ---- what operators ask for (core_errands.cc) ----
  void ask_errands(Instant now);
  void turn_errands();
  std::string undertake(Instant now, const ErrandRequest& request);

  // ---- going on alone (core_recovery.cc) ----
  // How much of the cluster's history is here, as survivors compare it.
  struct Known {
    Term last_term;
    LogIndex last;
  };
  // A state that was received may be ahead of the log; one that was not received wholly is none.
  Known what_is_known() const;
  Recovery::Self as_survivor(Instant now) const;
  std::vector<std::string> known_addresses() const;
  void begin_recovery(Instant now, Recovery::Request request);
  void end_recovery(Result<std::string> result);
  void beat_recovery(Instant now);
  void hear_survivor(const Peer& from, Recovery::Survivor survivor);
  void continue_alone(Instant now, const Recovery::Self& self);
  void ask_survivors();
  void turn_recovery(Instant now);
  void found_anew(Instant now);
  void tell_refounded(Instant now, const Peer& to, ClusterId ancestor);
  void meet(Instant now, const Peer& from, const Frame& frame);

  // ---- messages (core_receive.cc) ----
  void on_message(Instant now, const Peer& from, const Heading& heading, RaftMessage&& message);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Ping& ping);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Pong& pong);
  void on_message(Instant now, const Peer& from, const Heading& heading, RecordForward&& forward);
  void on_message(Instant now, const Peer& from, const Heading& heading, const FenceRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const FenceAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Standing& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const FoundingNote& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const JoinRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const JoinAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const CopiesRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const CopiesAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const MembershipQuery& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Removed& removed);
  void on_message(Instant now, const Peer& from, const Heading& heading, const ErrandRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const ErrandRefusal& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, Relay&& relay);
  void on_message(Instant now, const Peer& from, const Heading& heading, const RecoveryQuestion& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const RecoveryAnswer& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const SurvivorReport& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const RecoveryRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const RecoveryResult& m);
  void on_message(Instant, const Peer&, const Heading&, const Deferral&) {}
  void on_message(Instant now, const Peer& from, const Heading& heading, const Refounded& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const ClusterTime& told);
  void on_message(Instant now, const Peer& from, const Heading& heading, const OwnOrder& told);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StableOnceTold& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, Subscribers&& told);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const SubscribersQuestion& question);
  // What came from `from`, straight or not.
  void take(Instant now, const Peer& from, Frame frame);
  // True if `heading` is of our cluster and for us, and we are a member.
  bool among_members(const Peer& from, const Heading& heading);
  // The same, and so is `from`.
  bool between_members(const Peer& from, const Heading& heading);
  void hear_leader(Instant now, NodeId from, Term term, const LeaderNews& news);
  void hear_member(Instant now, NodeId from, Term term, const MemberNews& news);

  // ---- what readers must wait for (core_reads.cc) ----
  void stage(LogIndex from);
  void forget_above(LogIndex last);

  // ---- cluster time, and what ends by it (core_time.cc) ----
  ElapsedMs stamp_in_log() const;
  ElapsedMs count_time();
  ElapsedMs time_known() const;
  SharedBytes record_of(const consensus::LogEntry& entry) const;
  void tell_time();
  void log_time(Instant now, std::chrono::milliseconds lag_max);
  void remove_overdue(std::string_view transaction, Instant deadline);
  void remove_due(Instant now, const OwnRecords::Send& carry);

  bool clock_trusted() const { return leases_ ? leases_->clock_trusted() : options_.clock_trusted; }

  // ---- membership (core_membership.cc) ----
  Founding::Self founding_self() const;
  consensus::ReplicaOptions replica_options(const machine::Parameters& parameters) const;
  OwnedKeys::Rules owned_rules() const;
  void become_member(const machine::Parameters& parameters);
  void start_founded(Instant now);
  void seek_membership(Instant now);
  void say_what_is_waited_for(Instant now);
  std::string description() const;
  // Addresses, not our own, of members of our cluster; and those of the list as well.
  std::vector<std::string> addresses_of_members() const;
  std::vector<std::string> where_members_may_be() const;

  // ---- states (core_states.cc) ----
  void on_message(Instant now, const Peer& from, const Heading& heading, const StateRequest& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StatePiece& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StateRefusal& m);
  void ask_for_state(Instant now, const std::string& source, LogIndex at_least);
  void keep_fetching(Instant now);
  void finish_fetching(Instant now);
  void tell_what_is_stable(LogIndex wanted);
  void give_up_fetching();
  bool is_free_of_changes(LogIndex after, LogIndex last) const;
  StateSource::Frozen freeze() const;
  void answer_from_sessions();
  size_t state_bytes() const;
  StateSource::Rules source_rules() const;
  size_t state_window_bytes() const;
  // True: there is more to do at once.
  bool give_out_states();
  StateSource::Send to_receivers();
  std::string next_source(Instant now);
  bool gives_out_states(Instant now) const;
  void on_message(Instant now, const Peer& from, const Heading& heading, const TransferReport& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Pace& m);
  void on_message(Instant now, const Peer& from, const Heading& heading, const StateComing& m);
  void report_transfers(Instant now);

  const CoreOptions options_;
  store::StoreSlot& slot_;
  ReadGate& gate_;
  const Clock& clock_;
  Log& log_;
  Random random_;
  Peers peers_;

  Remains remains_;

  // Before membership.
  Founding founding_;
  Joining joining_;

  // Membership.
  ClusterId cluster_;
  Duration failover_after_;  // the cluster's once a member, our flag's before
  MemoryBudget memory_;
  std::unique_ptr<machine::Machine> machine_;
  std::unique_ptr<consensus::Replica> replica_;
  std::unique_ptr<Leases> leases_;  // while there is a replica

  // The pipeline (docs/internals/read-leases.md section 2).
  LogIndex stable_;    // sigma
  LogIndex applied_;   // a
  Term applied_term_;  // of the entry there
  Freshness freshness_;
  TouchedKeys touched_;
  LogIndex claimed_;  // for the mistake earlyapplied

  // Calls.
  OwnRecords own_;
  WaitingReads reads_;
  FenceRounds rounds_;  // that others' reads wait for, too
  Copies copies_;
  Errands errands_;

  // What ends.
  ClusterClock cluster_clock_;
  Expiry expiry_;

  SilenceMarks silence_marks_;
  OwnedKeys owned_;

  // Who hears what is applied.
  Listeners listeners_;
  Headcounts headcounts_;

  // States on their way.
  StateSource source_;
  Fetching fetching_;
  Pacing pacing_;

  // Leadership.
  LeaderWatch leader_watch_;
  Admission admission_;
  LevelWatch level_watch_;
  OwnOrders own_orders_;
  StateTimes state_times_;    // of members
  std::set<NodeId> closing_;  // sessions whose end was submitted
  Removal removal_;
  HandOver hand_over_;

  Departure departure_;

  std::optional<Recovery> recovery_;  // under way
  RecoveryResult last_result_;        // of a delegated request, in case that is repeated
  Instant next_greeting_{};
  OtherClusters others_;

  // This pass.
  Outbox outbox_;
  bool again_ = false;  // a callback left something for another pass

  ClockReport clock_report_;
  ClusterView view_;
  MemoryPressure memory_pressure_;
  Instant started_{};
  Instant next_heartbeat_{};
  Instant next_call_deadline_ = kNever;
  uint64_t writes_done_ = 0;
};

}  // namespace ram::node
