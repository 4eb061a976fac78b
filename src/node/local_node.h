// What all parts of a NodeCore share: this node's options and links, and its copy of the cluster,
// which is the Raft replica, the state machine, the leases and the progress through the log.
//
// The parts read it, and send through it. Only the core replaces the copy or applies entries.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/random.h"
#include "base/timeouts.h"
#include "consensus/ports.h"
#include "node/context.h"
#include "node/membership/leader_watch.h"
#include "node/node_core.h"
#include "node/peer/peer_message.h"
#include "node/peer/peers.h"
#include "node/reads/freshness.h"
#include "node/reads/leases.h"

namespace ram::node {

class LocalNode {
 public:
  // The last entry that this node has, in its log or in its state.
  struct LogEnd {
    Term last_term;
    LogIndex last;
  };

  // All references outlive this object.
  LocalNode(CoreOptions options, store::StoreSlot& slot, const Clock& clock, Network& network,
            Log& log);

  const CoreOptions& options() const { return options_; }
  NodeId id() const { return options_.id; }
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
  void begin_pass() { again_ = false; }

  // ---- valid at any time ----

  bool has_replica() const { return replica_ != nullptr; }
  bool has_machine() const { return machine_ != nullptr; }
  ClusterId cluster() const { return cluster_; }
  // The cluster's timeouts, or those of this node's option before it has a cluster.
  const Timeouts& timeouts() const { return timeouts_; }
  bool leads() const { return replica_ && replica_->is_leader(); }
  NodeId leader() const { return replica_ ? replica_->leader() : NodeId(); }
  // The committed configuration has this node.
  bool is_member() const { return replica_ && replica_->committed().find(id()) != nullptr; }
  bool no_quorum(Instant now) const { return replica_ && silence(now) >= timeouts_.no_quorum; }
  bool clock_trusted() const { return leases_ ? leases_->clock_trusted() : options_.clock_trusted; }
  // The message is of this node's cluster, and addressed to this incarnation.
  bool accepts(const Heading& heading) const {
    return replica_ && heading.cluster == cluster_ && heading.destination == id();
  }
  bool accepts_from_member(const Peer& from, const Heading& heading) const {
    return accepts(heading) && replica_->latest().find(from.id) != nullptr;
  }
  size_t state_bytes() const;
  // Sigma and a of docs/internals/read-leases.md section 2.
  LogIndex stable() const { return stable_; }
  LogIndex applied() const { return applied_; }
  Term applied_term() const { return applied_term_; }
  LeaderWatch& leader_watch() { return leader_watch_; }
  const LeaderWatch& leader_watch() const { return leader_watch_; }
  Freshness& freshness() { return freshness_; }

  // ---- these require has_replica() ----

  consensus::Replica& replica() const { return *replica_; }
  machine::Machine& machine() const { return *machine_; }
  Leases& leases() const { return *leases_; }
  Context context(Instant now) { return {now, timeouts_, *replica_, peers_, log_}; }
  // For how long no leader was heard.
  Duration silence(Instant now) const { return leader_watch_.silence(now, *replica_); }
  // A snapshot that was installed may be ahead of the log. An incomplete one does not count.
  LogEnd log_end() const;
  // The highest cluster level in the state or in the log after it.
  Level level_in_log() const;
  // Until when this node has every acknowledged write. The second is for people; 0: not known.
  Instant has_all_until(Instant now) const;
  WallMs complete_until(Instant now) const;

  // ---- changes ----

  // Creates the replica and the leases for the cluster of `parameters`. The references outlive
  // them.
  void enter(const machine::Parameters& parameters, consensus::Transport& transport,
             consensus::StateMachine& listener, ReadGate& gate);
  // Returns the previous one.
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

  const CoreOptions options_;
  store::StoreSlot& slot_;
  const Clock& clock_;
  Log& log_;
  Random random_;
  Peers peers_;
  bool again_ = false;

  ClusterId cluster_;
  Timeouts timeouts_;
  std::unique_ptr<machine::Machine> machine_;
  std::unique_ptr<consensus::Replica> replica_;
  std::unique_ptr<Leases> leases_;  // while there is a replica
  LeaderWatch leader_watch_;
  LogIndex stable_;
  LogIndex applied_;
  Term applied_term_;
  Freshness freshness_;
};

}  // namespace ram::node
