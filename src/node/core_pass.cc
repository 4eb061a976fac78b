// The pass of a NodeCore: the work that is done once for all inputs since the previous pass.
//
// Before it, the inputs have queued calls, and handed messages to Raft and the parts; a leader has
// appended the records that were forwarded to it. turn() then runs five phases. Their order is a
// safety rule, so each says why it has its place, and asserts what it relies on. The simulator and
// the sanitizer builds also run check_invariants() between passes.

#include <algorithm>

#include "base/check.h"
#include "consensus/entry_log.h"
#include "node/node_core.h"

namespace ram::node {
namespace {

// Blocks and entries that a pass frees, beside those that writes free.
constexpr size_t kFreedPerTurn = 64;
constexpr size_t kReplyChunksFreedPerTurn = 2;  // of as many replies each
// What little is left of the store's is left to the passes that come anyway, and is sealed with a
// heartbeat: to go on at once would double the passes of a write that comes alone, and add a
// barrier of all cores to each.
constexpr size_t kLeftForLater = size_t{128} << 10;

}  // namespace

void NodeCore::turn(Instant now) {
  node_.begin_pass();
  const bool may_load = !node_.shares().is_tight() || make_room_for_load(now);
  if (persistence_ && !disk_phase(now, may_load)) return;
  const Standing standing = membership_phase(now);
  if (standing == Standing::kHalted) return;
  if (standing == Standing::kReplicating) {
    propose_phase(now);
    apply_phase(now);
    answer_phase(now);
  }
  // Last, because any phase may have left work for these.
  if (persistence_) persistence_->start_jobs(now);
  waiters_.turn(now, !waiters_.empty() && node_.is_idle_leader());
  give_back();
}

bool NodeCore::can_send_only(Instant now) const {
  if (now >= next_deadline() || !refusal(now).ok() || membership_.departure().begun()) return false;
  // The lease steps rely on the membership phase having followed the last election.
  if (node_.leader_watch().is_news(node_.replica())) return false;
  if (!persistence_ && node_.leads() && node_.replica().latest().voters() == 1) return false;
  return own_.waiting() == 0 && !own_reservations_.pauses_writes();
}

// The steps of turn() that a new write needs, in the same order. The others have had no input since
// the last turn(), and none of their deadlines has passed.
void NodeCore::send_only(Instant now) {
  node_.begin_pass();
  send_own_records(now);
  flush_log(now);
  turn_leases(now);  // messages carry leases, which must be as of `now`
  node_.wake_if(own_.note_log(node_.applied(), node_.replica().last()));
  send_messages(now);
  // Writes that still wait may have asked for a read barrier, which only turn() sends.
  node_.wake_if(own_.waiting() > 0 || (node_.leads() && node_.applied() < node_.stable()));
}

// 1. Takes the results of the disk threads.
//
// It comes first, because a finished sync lets Raft acknowledge or commit entries in this pass,
// and a failed one must stop the node before it promises anything more.
bool NodeCore::disk_phase(Instant now, bool may_load) {
  if (may_load || !persistence_->is_loading()) persistence_->poll(now);
  if (!is_frozen()) {
    if (membership_.turn_disk(now)) start_from_disk(now);
    if (!node_.has_replica()) recovery_.turn(now);
    if (!membership_.spent()) return true;
  } else if (node_.has_replica() && failure().ok()) {
    persistence_->connect_replica(now);
    persistence_->save_snapshots(now);
  }
  persistence_->start_jobs(now);
  give_back();
  return false;
}

// 2. Settles which cluster this node belongs to, which state it has, and who leads.
//
// A bootstrap, a snapshot or a recovery replaces the state, and an election replaces the
// Leadership. So this comes before the phases that use them. Two other places replace the state,
// and tell the parts themselves: a restart in phase 1, and the fork of a shard in phase 4.
NodeCore::Standing NodeCore::membership_phase(Instant now) {
  if (membership_.spent() || is_frozen()) return Standing::kHalted;
  if (!node_.has_replica() && membership_.founding().started()) start_founded(now);
  membership_.turn_leaving(now);
  if (membership_.spent()) return Standing::kHalted;
  if (!node_.has_replica()) {
    if (snapshots_.has_arrived()) {
      install_snapshot(now);
      node_.wake();
    }
    return Standing::kJoining;
  }

  if (persistence_) persistence_->connect_replica(now);
  snapshots_.turn_fetching(now);
  if (snapshots_.has_arrived()) install_snapshot(now);
  recovery_.turn(now);
  if (is_frozen()) return Standing::kHalted;  // until the recovery is saved

  report_quorum(now);
  follow_leadership(now);
  RAM_CHECK(node_.leader_watch().led() == node_.leads());
  availability_.turn(now);
  membership_.turn_changes(now);
  return Standing::kReplicating;
}

// 3. Packs the waiting writes into records. A follower forwards them, and the leader appends them.
//
// It comes before the apply phase, so that a sole voter completes a write in one pass, and so that
// a long apply overlaps with the replication and the sync of the next entries.
void NodeCore::propose_phase(Instant now) {
  RAM_CHECK(node_.has_machine());
  if (node_.leads()) {
    // Sets the window for the records below.
    const auto silent = [&](NodeId receiver) {
      return membership_.admission().silent(now, receiver);
    };
    snapshots_.backpressure().turn(node_.context(now),
                                   {node_.state_bytes(), silent, &availability_.outpaced()});
  }
  // Records that have waited for the disk are older than any new one.
  if (persistence_ && !membership_.is_handing_over()) {
    persistence_->leader().release([&](SharedBytes& record) { append_record(now, record); });
  }
  turn_ephemeral(now);
  own_reservations_.expire(now);
  send_own_records(now);
  usage_sharing_.turn();
  turn_own_reservations(now);
  turn_grants(now);

  flush_log(now);  // one flush and one sync serve all entries of this pass
  // After the appends of this pass, because a transfer needs a successor with the whole log.
  membership_.turn_hand_over(now, [&](SharedBytes& record) { submit_record(now, record); });
}

// 4. Advances the stable index, and applies the entries up to it. That completes their writes.
//
// The lease rules come first, because they decide what is stable: an entry must not be visible
// while a lease holder lacks it (docs/internals/read-leases.md). Applying can take long, so a
// follower sends its acknowledgements before that, and the leader announces a long apply.
void NodeCore::apply_phase(Instant now) {
  RAM_CHECK(node_.machine().applied() == node_.applied());
  const LogIndex applied_before = node_.applied();
  const bool served_before = node_.may_serve();
  turn_leases(now);
  availability_.watch_wait(now);

  if (node_.applied() < node_.stable()) send_before_applying(now);
  apply_visible();
  compactor_.after_apply(now);

  // What follows from the applied entries.
  publish_write_limit();
  forwarding_.turn();
  if (are_shards_due_) turn_shards(now);
  if (!served_before) {
    incarnations_.check_own(now);
    // Its first write must not evict keys for a limit that does not apply.
    if (node_.is_described())
      memory_.look(node_.replica().latest(), node_.slot().current(), node_.log());
    // The removal of the previous process's ephemeral keys goes ahead of this one's first write.
    turn_ephemeral(now);
  }
  node_.wake_if(own_.note_log(node_.applied(), node_.replica().last()));
  node_.wake_if(may_start_reservation());
  node_.slot().set_time(time_known());
  node_.slot().check_expiry();
  node_.freshness().look(now, node_.replica().last(), node_.applied(),
                         now < node_.leases().lease_end());

  RAM_CHECK(node_.applied() >= applied_before);
  RAM_CHECK(node_.applied() <= node_.stable());
  // A founder of a shard must not go on as a member of the parent.
  RAM_CHECK(!must_fork_ || membership_.spent());
}

// 5. Answers the calls that wait for an index, and sends the remaining Raft messages.
//
// It comes last, so that a released read sees all that was applied, and those messages carry the
// latest stable index and lease. The log is compacted after that, since a message may have offered
// a snapshot, whose receiver needs the entries that follow it.
void NodeCore::answer_phase(Instant now) {
  RAM_CHECK(gate_.applied() >= node_.applied() || node_.replica().installing());
  turn_fences(now);
  admin_.settle(now);
  replication_waits_.turn(node_.replica());
  disk_reports_.turn(now);
  subscriber_counts_.turn(now);
  if (node_.leads()) floor_.measure(node_.replica(), claimed_log(now));
  send_messages(now);

  node_.wake_if(snapshots_.give_out_states());
  compact(now);
  if (persistence_) persistence_->save_snapshots(now);
}

void NodeCore::flush_log(Instant now) {
  node_.replica().flush(now);
  if (persistence_) persistence_->start_jobs(now);
}

void NodeCore::turn_leases(Instant now) {
  node_.leases().follow(now, node_.replica());
  crashes_.turn();
  node_.set_stable(node_.leases().turn(now, node_.replica(), node_.stable()));
}

// What was let go of is freed in small pieces, so that nothing waits for it.
void NodeCore::give_back() {
  if (node_.has_replica()) node_.wake_if(node_.replica().give_back(kFreedPerTurn));
  if (node_.has_machine()) node_.wake_if(node_.machine().give_back(kReplyChunksFreedPerTurn));
  node_.wake_if(remains_.give_back(kFreedPerTurn));
  node_.wake_if(listeners_.give_back(kFreedPerTurn));
  const auto much_is_left = [&, needed = node_.state_bytes()] {
    return node_.slot().has_given_up() || node_.slot().memory_bytes() > needed + kLeftForLater;
  };
  const auto seals = much_is_left() ? store::Seals::kIfIdle : store::Seals::kNothing;
  node_.wake_if(node_.slot().tick(kFreedPerTurn, seals) && much_is_left());
}

LogIndex NodeCore::claimed_log(Instant now) {
  return snapshots_.backpressure().keep_log_from(node_.context(now), node_.leader_watch().led());
}

void NodeCore::compact(Instant now) {
  const consensus::EntryLog& log = node_.replica().log();
  const CoreLimits& limits = node_.options().limits;
  if (!floor_.may_forget(log, limits)) return;
  const LogIndex claimed = claimed_log(now);
  const LogIndex start = floor_.kept_after(node_.replica(), limits, claimed);
  if (start == log.offset()) return;
  const LogIndex base = std::min(node_.applied(), node_.replica().commit());
  // Raft repeats its latest token during a transfer. A newer one that arrives just after the
  // snapshot would make the receiver start again, so the token stays at the claim until then. The
  // replica refuses that if it has a later token or membership change.
  const auto has_installed = [&](const consensus::Server& server) {
    return node_.replica().match(server.id) == claimed;
  };
  if (start < claimed && claimed < base && node_.leads() &&
      std::ranges::none_of(node_.replica().latest().servers, has_installed)) {
    node_.replica().compact(now, claimed, claimed - start);
    if (start == log.offset()) return;
  }
  node_.replica().compact(now, node_.applied(), base > start ? base - start : 0);
}

}  // namespace ram::node
