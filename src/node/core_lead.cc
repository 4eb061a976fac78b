// What a NodeCore looks after with each heartbeat, and what it does for the others while it leads.

#include <algorithm>
#include <utility>

#include "base/slowest_link.h"
#include "machine/record.h"
#include "node/core_inside.h"

namespace ram::node {

void NodeCore::Inside::heartbeat(Instant now) {
  seek_membership(now);
  say_what_is_waited_for(now);
  seek_word(now);
  keep_fetching(now);
  if (!replica_) return;
  slot_.current().seal_if_idle();
  owned_.beat();
  look_at_members(now);
  memory_.look(replica_->latest(), slot_.current(), log_);
  source_.on_time(now, state_bytes(), to_receivers());
  report_transfers(now);
  pacing_.beat(context(now));
  const Duration patience = 4 * heartbeat_of(failover_after_);
  reads_.asker().ask_again(now - patience);
  // Long ones take their time: to the leader, and from there to all others, perhaps on one link.
  const size_t ways = replica_->latest().servers.size();
  const Duration carried = carried_in(ways * own_.in_flight_bytes()) + failover_after_;
  if (const Instant sent = own_.oldest_sent(); sent != kNever && now - sent >= carried) {
    own_.doubt();
  }
  copies_.ask(context(now));
  beat_recovery(now);
  ask_errands(now);
  peers_.beat(now, leads() && leader_watch_.led());
  own_orders_.beat(context(now), has_own_order(options_.id));
  headcounts_.beat(context(now), machine_->level() != kLevelZero);
  if (!leader_watch_.leads(*replica_)) return watch_level(now);
  if (!leases_->clock_trusted()) begin_hand_over(now, NodeId());
  admission_.beat(now, *replica_);
  rounds_.keep(replica_->latest());
  outbox_.keep(replica_->latest());
  mark_silent_nodes(now);
  evict_marked_members(now);
  manage(now);
  watch_level(now);
  tell_time();
  log_time(now, ClusterClock::kStampEvery);
  close_sessions(now);
}

// What it takes to be let in.
void NodeCore::Inside::set_entry_terms() {
  admission_.expect(level_in_log(), std::min(state_bytes(), memory_.limit().bytes));
}

// Makes the next change of the members, if one is due and may be made. Requires: we lead, and the
// turn took note of it.
void NodeCore::Inside::manage(Instant now) {
  if (!leader_watch_.leads(*replica_) || hand_over_.under_way()) {
    removal_.drop();
    return;
  }
  set_entry_terms();
  auto next = admission_.next_change(now, *replica_);
  NodeId removed;
  for (const consensus::Server& server : replica_->latest().servers) {
    if (next && next->find(server.id) == nullptr) removed = server.id;
  }
  // Who is to go may still read under a lease of ours (docs/internals/read-leases.md R7).
  if (!leases_->may_remove(now, removed)) next.reset();
  if (!next || !removed) removal_.drop();
  if (!next) return;
  if (removed && !removal_.rest_is_there(context(now), removed, *next, rounds_)) return;
  log_.info("changing the members: " + what_changes(now, *next) + "; " +
            std::to_string(next->servers.size()) + " of them then, " +
            std::to_string(next->voters()) + " with a vote");
  if (!replica_->change(now, *next)) log_.debug("the change has to wait");
}

// For people. The next configuration differs from ours in one member.
std::string NodeCore::Inside::what_changes(Instant now,
                                           const consensus::Configuration& next) const {
  const auto who = [](const consensus::Server& server) {
    const auto description = decode_description(server.description);
    return description ? description->name + " at " + description->address : std::string("one");
  };
  for (const consensus::Server& server : replica_->latest().servers) {
    const consensus::Server* then = next.find(server.id);
    if (then != nullptr && then->role != server.role) return who(server) + " gets a vote";
    if (then != nullptr) continue;
    if (admission_.leaving(server.id)) return who(server) + " leaves";
    return who(server) + " is taken out, silent for " +
           std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(
                              now - std::min(admission_.last_heard(server.id),
                                             silence_marks_.since(server.id)))
                              .count()) +
           " ms";
  }
  for (const consensus::Server& server : next.servers) {
    if (replica_->latest().find(server.id) == nullptr) return who(server) + " joins";
  }
  return "none";
}

// Lets later leaders go on counting a node's silence (membership/silence_marks.h).
void NodeCore::Inside::mark_silent_nodes(Instant now) {
  if (machine_->level() < kLevelTwo || !replica_->barrier_committed() || hand_over_.under_way())
    return;
  const auto mark = [&](NodeId node) {
    if (node == options_.id || !silence_marks_.begin_marking(node, replica_->term())) return;
    SharedBytes record(machine::encode_silence(node));
    submit_record(now, record);
  };
  for (const consensus::Server& server : replica_->latest().servers) {
    if (admission_.silent(now, server.id)) mark(server.id);
  }
  // A node with ephemeral keys is marked sooner, as this wait adds to the owner timeout.
  const Duration patience = 3 * heartbeat_of(failover_after_);
  for (const auto& [origin, session] : machine_->sessions().all()) {
    if (now - admission_.last_heard(origin) >= patience && rows_of(slot_.current(), origin) > 0) {
      mark(origin);
    }
  }
}

// Admission counts --evict-after within one term. These members were silent under earlier leaders.
void NodeCore::Inside::evict_marked_members(Instant now) {
  for (const consensus::Server& server : replica_->latest().servers) {
    if (silence_marks_.since(server.id) > now - options_.evict_after) continue;
    if (!admission_.was_heard(server.id)) (void)admission_.evict(now, server.id, *replica_);
  }
}

void NodeCore::Inside::close_sessions(Instant now) {
  // What is held back while leadership moves may be dropped.
  if (!replica_->barrier_committed() || replica_->changing() || hand_over_.under_way()) return;
  std::erase_if(closing_,
                [&](NodeId origin) { return machine_->sessions().find(origin) == nullptr; });
  for (const auto& [origin, session] : machine_->sessions().all()) {
    if (replica_->committed().find(origin) != nullptr || closing_.contains(origin)) continue;
    // What its owners left is found by its session.
    if (rows_of(slot_.current(), origin) > 0) continue;
    closing_.insert(origin);
    SharedBytes record(machine::encode_close_session(origin));
    submit_record(now, record);
  }
}

}  // namespace ram::node
