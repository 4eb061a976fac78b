// How a NodeCore gets writes into the log. It sends its own records to the leader, and as the
// leader it appends the records of all members.

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/revision_floor.h"
#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/node_core.h"
#include "node/peer/member_description.h"

namespace ram::node {

using consensus::EntryKind;

namespace {

// Returns the previous incarnation of a resumed node, if the owners of its ephemeral keys are known
// to be dead. That is so if they lived in the previous process, which held the lock of the data
// directory. It is not known for a server, whose clients may not have noticed the restart yet. Nor
// is it known if there are other voters, because this node might be a copy of a partitioned one.
NodeId dead_incarnation(const LocalNode& node) {
  if (node.options().server_status) return {};
  const consensus::Configuration& members = node.replica().committed();
  const consensus::Server* const self = members.find(node.id());
  if (self == nullptr || members.voters() != 1 || !node.leads()) return {};
  const auto described = decode_description(self->description);
  return described && described->client.empty() ? incarnation_of(*self) : NodeId();
}

// What the log has beyond the applied entries.
struct Unapplied {
  bool has_writes = false;
  bool has_shard_self = false;
};

Unapplied survey_unapplied(const LocalNode& node) {
  Unapplied found;
  const consensus::EntryLog& log = node.replica().log();
  for (LogIndex index = node.applied().next(); log.has(index); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    const std::string_view record = log.at(index).payload.view();
    const machine::RecordKind kind = machine::RecordReader(record).header().kind;
    found.has_writes |= kind == machine::RecordKind::kTransactions;
    found.has_shard_self |=
        kind == machine::RecordKind::kSetShard && machine::decode_set_shard(record).self;
  }
  return found;
}

}  // namespace

void NodeCore::turn_ephemeral(Instant now) {
  const char* const why_lost = !node_.clock_trusted()             ? "this node's clock misbehaves"
                               : membership_.departure().closed() ? "this node leaves"
                                                                  : nullptr;
  // The rules depend on the members. New rules must not revive a lease that has run out.
  const bool has_owners = node_.options().owners && !node_.options().owners->is_empty();
  if (has_owners && now < ephemeral_.next_deadline()) ephemeral_.enter(ephemeral_rules());
  ephemeral_.watch(now, why_lost, reads_.asker());
  if (!node_.is_described()) ephemeral_.on_owners_dead(dead_incarnation(node_));
  if (!node_.leader() || !node_.is_member() || !node_.may_serve()) return;
  if (node_.replica().installing() || membership_.is_handing_over()) return;
  const bool leads =
      node_.leader_watch().leads(node_.replica()) && node_.replica().barrier_committed();
  if (leads && node_.machine().served().is_shard() && !membership_.departure().closed()) {
    slot_sweep_.turn(now);
  }
  ephemeral_.turn(now, {.machine = node_.machine(),
                        .slot = node_.slot(),
                        .admission = membership_.admission(),
                        .own = own_,
                        .asker = reads_.asker(),
                        .leads_in = leads ? node_.replica().term() : Term(),
                        .leaves = membership_.departure().closed()});
}

void NodeCore::send_own_records(Instant now) {
  const auto carry = [&](SharedBytes& record) { carry_record(now, record); };
  expiry_.rest();
  own_.note_progress(now);
  if (node_.no_quorum(now)) {
    own_.fail_waiting(no_majority());
  }
  // Until the next heartbeat, fast writers could use up the room that deletes need, and a disk that
  // INFO shows as ok again would still refuse writes.
  if (disk_reports_.have_full_disks_changed()) {
    disk_reports_.beat(now, [this](NodeId member) { return reporter_.is_reachable(member); });
  }
  log_admission_.refuse_writes();
  if (!node_.leader() || !node_.may_serve() || node_.machine().is_stopped()) return;
  if (own_.take_doubt()) own_.resend(now, logged(node_.incarnation()), carry);
  // A silent leader may be dead, so it gets no new records. If the quorum turns out to be lost, an
  // unsent write can fail as not applied, whereas a sent one has an unknown outcome.
  if (node_.silence(now) >= node_.timeouts().silence) return;
  if (waits_for_disk()) return;
  own_.raise_to(node_.machine().level());
  // A node that does not yet know that it is a member sends no writes. It may have to be added
  // again under the same id, and must have no session then.
  if (node_.replica().installing() || membership_.is_handing_over() || !node_.is_member()) return;
  // Waiting writes and removals of expired keys share the window. The room for removals is
  // measured before the writes are packed, so that neither can starve the other.
  size_t window = snapshots_.backpressure().window(node_.context(now));
  if (persistence_) window = std::min(window, log_admission_.window());
  const bool is_round_due = log_admission_.is_round_due(now);
  const bool has_room = own_.has_room(window);
  const bool is_paused = own_reservations_.pauses_writes();
  own_.set_paused(is_paused);
  // Evictions come before a reserved attempt runs, or after its commit: it may read their keys.
  if (is_round_due && !own_reservations_.is_running() && !own_.has_reserved_writes()) {
    evict_keys(now, carry);
  }
  const bool has_writes = own_.waiting() > 0;
  const bool has_waiters = !waiters_.empty();
  if (has_writes || (has_waiters && waiters_.has_changes())) {
    const MemoryGate gate =
        memory_.gate(now, node_.replica().latest(), node_.slot().current(), node_.log());
    const CoreLimits& limits = node_.options().limits;
    const bool trickles = window == 0 && has_writes &&
                          own_.waiting_bytes() / own_.waiting() <= limits.trickle_bytes &&
                          own_.has_room(1) && snapshots_.backpressure().may_trickle(now);
    if (trickles) [[unlikely]] {
      CoreLimits lowered = limits;
      lowered.record_bytes = std::min(limits.record_bytes, limits.trickle_bytes);
      own_.set_limits(lowered);
    }
    // Without a disk, a commit is no dearer than a read barrier.
    bool are_kept = persistence_ && keeps_no_ops(gate, window);
    own_.pack(now, are_kept ? 0 : (trickles ? 1 : window), carry, &gate,
              has_waiters ? &waiters_ : nullptr);
    if (trickles) own_.set_limits(limits);
    if (has_waiters && waiters_.has_changes() && !own_.has_deferred_dry_run()) {
      // Blocked calls run here, so that their pops leave in the same message as these writes. The
      // pops and their read barriers ask for another pass, but only an unsent pop needs one.
      const bool was_woken = node_.is_woken();
      waiters_.turn(now, !has_writes && node_.is_idle_leader());
      log_admission_.refuse_writes();
      node_.set_woken(was_woken);
      are_kept = persistence_ && keeps_no_ops(gate, window);
      own_.pack(now, are_kept ? 0 : window, carry, &gate, &waiters_);
      node_.wake_if(own_.waiting() > 0 && !are_kept);
    }
    if (trickles) snapshots_.backpressure().on_trickle(node_.context(now), own_.in_flight_bytes());
    node_.wake_if(own_.has_deferred_dry_run());
  }
  if (has_room && !is_paused && is_round_due) remove_due(now, carry);
}

void NodeCore::evict_keys(Instant now, const OwnRecords::Send& carry) {
  std::string eviction = memory_.next_eviction(
      node_.slot().current(),
      {.waiting_bytes = own_.waiting_bytes(), .are_in_flight = own_.footprint().bound > 0});
  if (eviction.empty()) return;
  if (!log_admission_.admit_round(now, eviction)) return memory_.on_evicted(nullptr);
  const auto done = [this](const Status&, const value::Reply* reply) {
    memory_.on_evicted(reply);
    node_.wake();
  };
  own_.send_first(now, std::move(eviction), done, carry);
}

void NodeCore::carry_record(Instant now, SharedBytes& record) {
  RAM_CHECK(node_.is_described());
  if (node_.leads()) {
    submit_writes(now, node_.id(), record);
  } else {
    node_.peers().post_to(node_.leader(), RecordForward{record});
  }
}

Sequence NodeCore::logged(NodeId origin) const {
  const machine::Session* const session = node_.machine().sessions().find(origin);
  Sequence last = session == nullptr ? Sequence() : session->last();
  const consensus::EntryLog& log = node_.replica().log();
  for (LogIndex index = node_.applied().next(); log.has(index); ++index) {
    if (log.at(index).kind != EntryKind::kRecord) continue;
    const machine::RecordHeader record =
        machine::RecordReader(log.at(index).payload.view()).header();
    if (record.origin != origin || record.kind != machine::RecordKind::kTransactions) continue;
    if (record.first <= last.next()) last = std::max(last, record.last());
  }
  return last;
}

void NodeCore::submit_record(Instant now, SharedBytes& record) {
  if (!node_.leads()) return;
  if (membership_.is_handing_over()) {
    membership_.hold(record);
    return;
  }
  if (!persistence_ || !persistence_->leader().hold(now, record)) append_record(now, record);
}

void NodeCore::append_record(Instant now, SharedBytes& record) {
  RAM_CHECK(!membership_.is_handing_over());
  // A forwarded record can arrive between an election and the next pass.
  if (raised_in_ != node_.replica().term()) [[unlikely]]
    raise_revision_to_clock(now);
  machine::stamp_record(record, node_.clock().wall(), count_time());
  (void)node_.replica().submit(now, record);
}

// Logs the clock's revision floor before the first write of a new cluster, and of one whose nodes
// have all restarted, perhaps from older volumes, or that was recovered. Each leader decides that
// once, because the record of an earlier leader may have been lost. Requires: this node leads.
void NodeCore::raise_revision_to_clock(Instant now) {
  const Term term = node_.replica().term();
  if (raised_in_ == term || node_.awaits_raise() || membership_.is_handing_over()) return;
  const machine::Machine& machine = node_.machine();
  const WallMs wall = node_.clock().wall();
  SetShard change;
  change.revision_floor = Revision(clock_floor(wall));
  if (!node_.options().revisions_from_clock || machine.revision() > change.revision_floor ||
      (has_served_ && machine.revision())) {
    raised_in_ = term;
    return;
  }
  const Unapplied unapplied = survey_unapplied(node_);
  // In a shard, the record must name the latest `self`. A restarted node sends no write before this
  // one has applied that far.
  if (unapplied.has_shard_self) return;
  raised_in_ = term;
  if (has_served_ && unapplied.has_writes) return;
  if (machine.shards().self) {
    // Any other state belongs to a split or a repair, which relies on the revision of `self`.
    if (shard_log_.state() != ShardState::kServing) return;
    change.expected = machine.shards().self_revision;
    change.self = machine.shards().self;  // a record without it would change nothing
  }
  SharedBytes record(machine::encode_set_shard(node_.id(), change));
  machine::stamp_record(record, wall, count_time());
  if (!node_.replica().submit(now, record)) raised_in_ = Term();
  node_.wake();
}

}  // namespace ram::node
