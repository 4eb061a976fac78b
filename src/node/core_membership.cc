// How a NodeCore takes on a cluster's state: by a bootstrap, from a snapshot, or in a recovery.

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "machine/parameters.h"
#include "node/membership/fixed_options.h"
#include "node/node_core.h"

namespace ram::node {

EphemeralKeys::Rules NodeCore::ephemeral_rules() const {
  // The two differ only while this node adopts options.
  const auto [least, timeout] =
      std::minmax(node_.parameters().owner_timeout, node_.machine().parameters().owner_timeout);
  // Before others may take their keys, timers and the word to clients take their time.
  Duration lease = node_.leases().times().shrunk(least) - node_.timeouts().owner_notice;
  // No other node can remove the keys of the only member: none can be elected without it.
  const bool is_alone = node_.leads() && node_.replica().latest().servers.size() == 1 &&
                        node_.replica().committed().servers.size() == 1;
  if (is_alone) lease = Duration::max();
  return {.timeout = timeout, .lease = lease, .ask_every = node_.timeouts().heartbeat};
}

// Requires: the slot holds the state's store.
void NodeCore::become_member(const machine::Parameters& parameters) {
  RAM_CHECK(node_.has_machine());
  node_.enter(parameters, *this, *this, gate_);
  log_fixed_options(node_);
  membership_.enter(parameters);
  snapshots_.enter();
  failover_.restart();
  floor_ = {};
  cluster_clock_.enter(read_raw_clock());
  ephemeral_.enter(ephemeral_rules());
  node_.slot().run_time_by(node_.clock(), node_.timeouts().time_extrapolation);
  listeners_.enter(node_.cluster(), node_.machine().revision());
  follow_served_slots();
}

// Requires: this node leads.
void NodeCore::log_adopted_options(Instant now) {
  std::optional<std::string> bytes = adoption_record(node_);
  if (!bytes) return;
  SharedBytes record(std::move(*bytes));
  submit_record(now, record);
}

// A record or a snapshot may have replaced the options in the state machine.
void NodeCore::follow_fixed_options() {
  ephemeral_.enter(ephemeral_rules());
  if (has_outdated_options(node_) && !membership_.spent()) {
    membership_.on_refused("the cluster has adopted other options while this node was joining");
  }
}

void NodeCore::follow_served_slots() {
  listeners_.follow_shard(node_.machine());
  ephemeral_.follow_shard(node_.machine());
  // Writes may have waited for the end of a stop.
  node_.wake_if(node_.machine().served().is_shard());
}

void NodeCore::start_founded(Instant now) {
  const Proposal& proposal = membership_.founding().proposal();
  Reader reader(proposal.parameters);
  const machine::Parameters parameters = machine::decode_parameters(reader);
  RAM_CHECK(reader.finished() && parameters.cluster == proposal.cluster);  // we understood it
  auto store = std::make_unique<store::Store>(node_.options().hash_seed);
  node_.replace_machine(std::make_unique<machine::Machine>(*store, parameters));
  node_.machine().take_order();
  listeners_.prepare_to_enter();
  node_.slot().replace(std::move(store));
  // The gate may still have the indexes of an earlier cluster in this process.
  gate_.publish_applied(LogIndex());
  forget_above(LogIndex());
  become_member(parameters);
  node_.leader_watch().restart(now);
  node_.replica().found(now, proposal.members);
  node_.log().info(
      "the cluster is bootstrapped; members: " + std::to_string(proposal.members.servers.size()) +
      ", voters: " + std::to_string(proposal.members.voters()));
  if (const disk::Directory* disk = node_.options().disk; disk != nullptr && disk->was_created()) {
    node_.log().warning(
        "the data directory " + disk->path() +
        " did not exist, so the cluster is new and empty; if this is not its first start, stop it "
        "and check the volumes. After the first start, " +
        (node_.options().server_status ? "--no-bootstrap" : "no_bootstrap") + " prevents this");
  }
}

void NodeCore::install_snapshot(Instant now) {
  std::optional<SnapshotTransfer::Snapshot> snapshot =
      snapshots_.take(membership_.wants_snapshot(now));
  if (!snapshot) return;
  const consensus::SnapshotToken& token = snapshot->token;
  const Revision revision_before = node_.has_machine() ? node_.machine().revision() : Revision();
  remains_.add(node_.replace_machine(std::move(snapshot->machine)));
  node_.slot().set_time(time_known());  // its ends count from there
  node_.slot().set_wall(node_.machine().stamps().last, node_.machine().elapsed());
  if (!node_.has_replica()) listeners_.prepare_to_enter();
  node_.slot().replace(std::move(snapshot->store));
  if (node_.has_replica()) {
    ephemeral_.losses().on_snapshot(node_.slot(), revision_before);
    silence_marks_.on_snapshot(node_.incarnation(), now);
    failover_.restart();
    cluster_clock_.on_stamps(read_raw_clock());
  }
  // Without a leader, entries beyond the token can have later terms: SnapshotTransfer::freeze().
  node_.set_applied(node_.machine().applied(), token.term);
  node_.raise_stable(node_.applied());
  gate_.publish_applied(node_.applied());
  reads_.on_applied(node_.applied());
  if (node_.has_replica()) {
    node_.replica().note_applied({token.index, token.term});
    snapshots_.finish_install(now);
    node_.leader_watch().on_snapshot(now);
    node_.leases().follow(now, node_.replica());
    answer_from_sessions();
    listeners_.on_state(node_.cluster(), node_.machine().revision());
    follow_served_slots();
    follow_fixed_options();
    node_.log().info("caught up with a snapshot as of log index " +
                     std::to_string(node_.applied().value));
    on_shard_snapshot();
    return;
  }
  become_member(node_.machine().parameters());
  membership_.on_joined();
  forget_above(node_.applied());  // of a life before this one
  node_.leader_watch().restart(now);
  node_.replica().resume(now, token);
  node_.log().info("received a snapshot as of log index " + std::to_string(node_.applied().value));
  on_shard_snapshot();
  if (const size_t bytes = node_.state_bytes(); bytes > node_.options().memory_bytes_max) {
    node_.log().warning("the data takes " + std::to_string(bytes >> 20) +
                        " MiB, more than --max-memory lets this node have (" +
                        std::to_string(node_.options().memory_bytes_max >> 20) +
                        " MiB): writes that need more are refused; give all nodes the same");
  }
}

// Our writes whose entries arrived inside the state.
void NodeCore::answer_from_sessions() {
  const machine::Session* session = node_.machine().sessions().find(node_.incarnation());
  if (session == nullptr) return;
  while (own_.floor() < session->last()) {
    const Sequence next = own_.floor().next();
    if (const value::Reply* reply = session->reply(next)) {
      on_reply(next, *reply);
    } else {
      own_.on_reply_lost();
    }
  }
}

// The whole log counts: what nobody acknowledged may take effect, what anyone did must. Where a
// state was on its way the log is gone: then it is the state before, which is whole.
void NodeCore::found_anew(Instant now, bool has_every_write) {
  RAM_CHECK(node_.slot().has_data());
  snapshots_.abandon("this node continues alone");
  const bool less = node_.replica().installing();
  // Another shard may have their slots by now, so these writes must not be acknowledged.
  if (node_.machine().served().is_shard()) own_.fail_all(no_majority());
  node_.machine().found_anew(ClusterId{node_.draw_random(), node_.draw_random() | 1},
                             has_every_write);
  if (!less) apply_up_to(node_.replica().last());
  // The lost entries may include a revision floor, which can be further than the jump.
  if (!has_every_write) has_served_ = false;
  raised_in_ = {};  // the terms after the last entry will be used again
  listeners_.on_recovery();
  node_.machine().end_of_log();
  if (!node_.applied()) {
    // Who founded has entry 1, which names the founders and changes nothing.
    node_.machine().apply_barrier(LogIndex(1));
    node_.set_applied(LogIndex(1), Term(1));
    gate_.publish_applied(node_.applied());
  }
  const auto [term, last] =
      less ? LocalNode::LogEnd{node_.applied_term(), node_.applied()} : node_.log_end();
  // Of what this node was told that is stable it may have less: that is lost.
  node_.set_stable(last);
  forget_above(last);
  node_.freshness().restart();
  RAM_CHECK(term);
  consensus::Configuration alone;
  alone.servers.push_back({node_.id(), membership_.description(), consensus::Role::kVoter});
  outbox_.discard();
  remains_.add(node_.replica().take_log());
  const ClusterClock measured = cluster_clock_;  // TTLs count the outage
  become_member(node_.machine().parameters());
  cluster_clock_ = measured;
  cluster_clock_.forget_terms_after(term);
  node_.leader_watch().restart(now);
  node_.replica().resume(now, {last, term, alone, last});
  memory_.look(alone, node_.slot().current(), node_.log());
  if (persistence_) persistence_->switch_cluster();
  node_.wake();
}

}  // namespace ram::node
