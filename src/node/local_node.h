// The state that all parts of a NodeCore share: this node's options and links, and its copy of the
// cluster. That copy is the Raft replica, the state machine, the leases, and the stable and applied
// indexes.
//
// The parts read it, and send through it. Only the core replaces the copy or applies entries.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/timeouts.h"
#include "consensus/ports.h"
#include "machine/machine.h"
#include "node/context.h"
#include "node/core_options.h"
#include "node/membership/leader_watch.h"
#include "node/peer/peer_message.h"
#include "node/peer/peers.h"
#include "node/reads/freshness.h"
#include "node/reads/leases.h"
#include "node/reads/round_trips.h"
#include "store/store_slot.h"

namespace ram::node {

class Persistence;

class LocalNode {
 public:
  // The last entry that this node has, in its log or in its state.
  struct LogEnd {
    Term last_term;
    LogIndex last;
  };

  // All references outlive this object.
  LocalNode(CoreOptions options, store::StoreSlot& slot, const Clock& clock, Network& network,
            Log& log, lease::Evidence evidence);

  // `options().name` is the node's current name. A stored name applies until a rename.
  const CoreOptions& options() const { return options_; }
  // Without --name, a node goes by its address, or by whatever name it has stored.
  bool has_default_name() const { return given_name_ == options_.address && !options_.rename; }
  const std::string& wanted_name() const {
    return has_default_name() ? options_.name : given_name_;
  }
  // The member id, by which Raft and the peers know this node. It outlives the process if the node
  // has a disk. The incarnation is new for each core, and is the origin of its records.
  NodeId id() const { return id_; }
  NodeId incarnation() const { return options_.id; }
  uint64_t starts() const { return starts_; }  // 0: this node has not resumed
  // The manifest of the data directory holds this node's member id.
  bool has_disk() const { return has_disk_; }
  // False from resume_as() until this node has applied a configuration that names its incarnation.
  bool is_described() const { return is_described_; }
  // This node has resumed in a cluster whose level it does not understand, and must exit.
  bool is_outdated() const { return is_outdated_; }
  // This node's data is below kLevelServedMin. It only catches up, votes, recovers and raises.
  bool awaits_raise() const { return machine_ && machine_->level() < kLevelServedMin; }
  // This node may take calls and send writes, as far as its restart and its data are concerned.
  bool may_serve() const { return is_described_ && !awaits_raise(); }
  // Not OK: this node cannot run in its cluster, and must exit.
  const Status& failure() const { return failure_; }
  store::StoreSlot& slot() const { return slot_; }
  const Clock& clock() const { return clock_; }
  Log& log() const { return log_; }
  Peers& peers() { return peers_; }
  const Peers& peers() const { return peers_; }
  uint64_t draw_random() { return random_.next(); }

  // Asks for another pass of the loop.
  void wake() { again_ = true; }
  void wake_if(bool condition) { again_ |= condition; }
  bool is_woken() const { return again_; }
  void set_woken(bool is_woken) { again_ = is_woken; }
  void begin_pass() { again_ = false; }

  // ---- valid at any time ----

  bool has_replica() const { return replica_ != nullptr; }
  bool has_machine() const { return machine_ != nullptr; }
  ClusterId cluster() const { return cluster_; }
  // The cluster's timeouts, or those of this node's option before it has a cluster.
  const Timeouts& timeouts() const { return timeouts_; }
  // The cluster's set of failover timeouts, short or long.
  const FailoverPace& pace() const {
    const bool is_short = machine_ && machine_->parameters().has_short_pace();
    return is_short ? timeouts_.short_pace : timeouts_.long_pace;
  }
  bool leads() const { return replica_ && replica_->is_leader(); }
  // This node leads, and has applied its whole log.
  bool is_idle_leader() const { return leads() && applied_ == replica_->last(); }
  NodeId leader() const { return replica_ ? replica_->leader() : NodeId(); }
  // The committed configuration includes this node.
  bool is_member() const { return replica_ && replica_->committed().find(id()) != nullptr; }
  // This node copies the shard of --split-from, or is asking to.
  bool is_copy() const;
  bool no_quorum(Instant now) const {
    return replica_ && leader_watch_.observed_silence(now, *replica_, timeouts_.own_pause) >=
                           timeouts_.no_quorum;
  }
  // This node leads, or gets its entries from a leader that it hears.
  bool follows_log(Instant now) const {
    return replica_ && leader() && !replica_->installing() && silence(now) < timeouts_.silence;
  }
  // It began with a guard that does not depend on where the other members run.
  bool has_own_guard() const { return has_own_guard_; }
  bool clock_trusted() const { return leases_ ? leases_->clock_trusted() : options_.clock_trusted; }
  // The message is of this node's cluster, and addressed to this member.
  bool accepts(const Heading& heading) const {
    return replica_ && heading.cluster == cluster_ && heading.destination == id();
  }
  bool accepts_from_member(const Peer& from, const Heading& heading) const {
    return accepts(heading) && replica_->latest().find(from.id) != nullptr;
  }
  size_t state_bytes() const;
  // The shares of the memory limit. `options().limits` stays within them.
  const MemoryShares& shares() const { return shares_; }
  // docs/internals/read-leases.md section 2 calls these two indexes sigma and a.
  LogIndex stable() const { return stable_; }
  LogIndex applied() const { return applied_; }
  Term applied_term() const { return applied_term_; }
  LeaderWatch& leader_watch() { return leader_watch_; }
  const LeaderWatch& leader_watch() const { return leader_watch_; }
  Freshness& freshness() { return freshness_; }
  RoundTrips& round_trips() { return round_trips_; }
  const RoundTrips& round_trips() const { return round_trips_; }
  Persistence* persistence() const { return persistence_; }  // null: memory-only
  // The other members that have reported a full disk, and when each report expires.
  std::map<NodeId, Instant>& full_until() { return full_until_; }
  const std::map<NodeId, Instant>& full_until() const { return full_until_; }
  // The same for slow disks, including this node's.
  std::map<NodeId, Instant>& slow_until() { return slow_until_; }
  const std::map<NodeId, Instant>& slow_until() const { return slow_until_; }

  // ---- these require has_replica() ----

  consensus::Replica& replica() const { return *replica_; }
  machine::Machine& machine() const { return *machine_; }
  // The parameters that enter() was given. This node runs with their options.
  const machine::Parameters& parameters() const { return parameters_; }
  Leases& leases() const { return *leases_; }
  Context context(Instant now) { return {now, timeouts_, *replica_, peers_, log_}; }
  // The time since this node last heard from a leader.
  Duration silence(Instant now) const { return leader_watch_.silence(now, *replica_); }
  // A snapshot that was installed may be ahead of the log. An incomplete one does not count, and
  // neither does data that was dropped.
  LogEnd log_end() const;
  // The highest cluster level in the state or in the log after it.
  Level level_in_log() const;
  // This node has every write that was acknowledged before the returned time. complete_until()
  // gives that time by the wall clock, for reports, or 0 if it is unknown.
  Instant has_all_until(Instant now) const;
  WallMs complete_until(Instant now) const;

  // ---- changes ----

  // Takes on the member id of an earlier process. `starts` is this process's start counter.
  // Requires: there is no replica yet; `starts` is above 0, and is synced before enter().
  void resume_as(NodeId member, uint64_t starts);
  // Computes the shares for this node's own memory limit. False: they are up to date.
  bool share_memory(size_t limit);
  // The process's room has changed, and with it CoreOptions::fitting_bytes and the shares.
  void on_resize(size_t fitting_bytes);
  void set_name(std::string name) { options_.name = std::move(name); }
  void set_persistence(Persistence* part) { persistence_ = part; }
  void set_has_disk(bool is_on_disk) { has_disk_ = is_on_disk; }
  void set_joins_parent(bool joins) { joins_parent_ = joins; }
  // Requires: a replica, and !is_described().
  void set_described();
  void set_outdated() { is_outdated_ = true; }
  void fail(Status why) {
    failure_ = std::move(why);
    wake();
  }
  // Creates the replica and the leases for the cluster of `parameters`. The references outlive
  // them.
  void enter(const machine::Parameters& parameters, consensus::Transport& transport,
             consensus::StateMachine& listener, ReadGate& gate);
  // Returns the previous state machine.
  std::unique_ptr<machine::Machine> replace_machine(std::unique_ptr<machine::Machine> machine) {
    return std::exchange(machine_, std::move(machine));
  }
  void set_applied(LogIndex index, Term term) {
    applied_ = index;
    applied_term_ = term;
  }
  void set_stable(LogIndex index) { stable_ = index; }
  void raise_stable(LogIndex index) { stable_ = std::max(stable_, index); }

 private:
  consensus::ReplicaOptions replica_options() const;

  CoreOptions options_;
  const bool has_own_guard_;
  const std::string given_name_ = options_.name;
  const CoreLimits configured_limits_ = options_.limits;
  MemoryShares shares_;
  std::optional<size_t> shares_memory_limit_;  // that shares_ is for; empty: they are outdated
  NodeId id_ = options_.id;
  uint64_t starts_ = 0;
  bool has_disk_ = false;
  bool is_described_ = true;
  bool is_outdated_ = false;
  Status failure_;
  bool joins_parent_ = false;
  store::StoreSlot& slot_;
  const Clock& clock_;
  Log& log_;
  Random random_;
  Peers peers_;
  bool again_ = false;

  ClusterId cluster_;
  machine::Parameters parameters_;
  Timeouts timeouts_;
  std::unique_ptr<machine::Machine> machine_;
  std::unique_ptr<consensus::Replica> replica_;
  std::unique_ptr<Leases> leases_;  // while there is a replica
  LeaderWatch leader_watch_;
  LogIndex stable_;
  LogIndex applied_;
  Term applied_term_;
  Freshness freshness_;
  RoundTrips round_trips_;
  Persistence* persistence_ = nullptr;
  std::map<NodeId, Instant> full_until_;
  std::map<NodeId, Instant> slow_until_;
};

}  // namespace ram::node
