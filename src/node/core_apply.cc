// How a NodeCore applies stable entries, and what it sends to its peers before and after that.

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/node_core.h"

namespace ram::node {

using consensus::EntryKind;
using consensus::LogEntry;

namespace {

// Entries of this size can hold enough edits to take longer than a heartbeat.
constexpr size_t kLongApplyBytes = size_t{128} << 10;

// The last entry that is known to equal the leader's (docs/internals/read-leases.md R6.4). A log
// that ends in the current term is a prefix of the log of that term's leader, even after a restart.
LogIndex last_known_to_match(const consensus::Replica& replica) {
  if (replica.term_at(replica.last()) == replica.term()) return replica.last();
  return std::max(replica.commit(), replica.verified());
}

}  // namespace

// Clients that use this node without sending requests. The server marks the node for subscribers,
// because only it can tell them from the clients of Sentinel.
bool NodeCore::has_standing_clients() const {
  const auto& owners = node_.options().owners;
  return listeners_.has_waiters_or_watches() || (owners != nullptr && !owners->is_empty());
}

void NodeCore::watch_use(Instant now) {
  const Duration idle_after = node_.options().limits.idle_after;
  if (idle_after == Duration::zero()) return;
  if (has_standing_clients()) gate_.use().mark();
  gate_.use().beat(now, idle_after);
}

// A node that restarts, stops or copies a shard waits for entries itself.
bool NodeCore::is_idle() const {
  return gate_.use().is_idle() && !has_standing_clients() && node_.may_serve() &&
         !membership_.departure().begun() && !node_.is_copy();
}

// Tells the leader how soon this follower needs the stable index.
void NodeCore::report_use(Instant now) {
  const LogIndex last = node_.replica().last();
  const bool lacks_index = node_.stable() < last;
  const bool waits = lacks_index && reads_.waits_for_entries();
  if (is_idle()) return outbox_.report_idle(node_.context(now), waits ? last : LogIndex());
  // The leader does not count the demand that ends idleness as a wait, so a waiting read adds one.
  if (waits) outbox_.demand_stable(node_.context(now));
  outbox_.report_in_use(node_.context(now));
  // A listener, too, could notice a delay of the next entry.
  if (waits || (lacks_index && !listeners_.is_empty())) outbox_.demand_stable(node_.context(now));
}

void NodeCore::send_messages(Instant now) {
  if (!node_.leads()) report_use(now);
  ReadGate::barrier();
  outbox_.send(
      node_.context(now),
      {node_.stable(), leadership_.rounds.latest(), leadership_.rounds.voters(), node_.leases(),
       snapshots_.backpressure(), node_.options().limits.stable_delay_scale,
       availability_.is_silent(), floor_.index()});
}

// Whether applying the stable entries may take long. Size alone does not tell: a short entry can
// be much work, such as a search through a long list.
bool NodeCore::is_long_apply_due() {
  const consensus::EntryLog& log = node_.replica().log();
  const store::Store& store = node_.slot().current();
  apply_estimator_.note_progress(Sequence(), Sequence());  // all earlier writes are applied
  size_t bytes = 0;
  // This node's writes were surveyed when they were submitted.
  const bool skips_own = own_.in_flight_work() < kRecordWorkWanted;
  size_t work = 0;
  for (LogIndex index = node_.applied().next(); index <= node_.stable(); ++index) {
    const LogEntry& entry = log.at(index);
    if (entry.kind != EntryKind::kRecord) continue;
    bytes += entry.payload.size();
    if (bytes >= kLongApplyBytes) return true;
    machine::RecordReader record(entry.payload.view());
    if (skips_own && record.header().origin == node_.id()) continue;
    for (std::string_view transaction; record.next(transaction);) {
      work += apply_estimator_.survey(store, transaction).work;
      if (work >= kRecordWorkWanted) return true;
    }
  }
  return false;
}

// A follower acknowledges before it applies, because writers wait for that. The leader
// announces a long apply, so that all nodes pause together and none suspects another of failure.
void NodeCore::send_before_applying(Instant now) {
  if (node_.leads()) {
    if (node_.replica().latest().servers.size() == 1 || !is_long_apply_due()) return;
    for (const consensus::Server& server : node_.replica().latest().servers) {
      outbox_.expedite(server.id);
    }
  }
  send_messages(now);
  node_.peers().flush();
}

void NodeCore::apply_visible() {
  if (node_.replica().installing() || must_fork_) return;
  LogIndex visible = node_.stable();
  if (!node_.leads() && node_.applied() < visible)
    visible = std::min(visible, last_known_to_match(node_.replica()));
  // The time is measured for the snapshot schedule: a restart would take as long to replay these
  // entries.
  const bool is_timed = persistence_ && node_.applied() < visible;
  const Instant begun = is_timed ? node_.clock().now() : Instant();
  apply_up_to(visible);
  if (is_timed) persistence_->snapshots().schedule().on_applied(node_.clock().now() - begun);
}

void NodeCore::apply_up_to(LogIndex visible) {
  RAM_CHECK(!node_.replica().installing());
  const consensus::EntryLog& log = node_.replica().log();
  while (node_.applied() < visible) {
    const LogIndex index = node_.applied().next();
    RAM_CHECK(log.has(index));
    const LogEntry& entry = log.at(index);
    if (entry.kind == EntryKind::kRecord) {
      const SharedBytes& record = entry.payload;
      // The time is published first, so that a reader that sees a new TTL also sees the cluster
      // time that it counts from.
      const machine::RecordHeader header = machine::RecordReader(record.view()).header();
      node_.slot().set_time(std::max(time_known(), header.elapsed));
      // Records of level 0 carry no cluster time.
      if (header.elapsed != ElapsedMs{}) node_.slot().set_wall(header.time, header.elapsed);
      // A committed entry that cannot be decoded stops the node, because the copies would diverge.
      RAM_CHECK(touched_.is_checked(index) || machine::check_record(record.view()).ok());
      const Revision before = node_.machine().revision();
      node_.machine().apply_checked(
          index, record.view(), this, node_.incarnation(),
          ephemeral_.begin_record(header.origin, listeners_.begin(record, node_.machine())));
      listeners_.end();
      if (!node_.machine().tables().flushes().empty()) [[unlikely]]
        on_flushes(header.origin);
      outbox_.answer_origin(node_.peers().incarnations().member_of(header.origin));
      ephemeral_.losses().end();
      if (header.kind == machine::RecordKind::kSetShard) {
        follow_served_slots();
        if (on_shard_record(index, entry.term, before)) visible = index;
      }
      if (header.kind == machine::RecordKind::kSetOptions) follow_fixed_options();
      silence_marks_.on_applied(header, node_.clock());
      failover_.on_applied(index, header);
    } else {
      node_.machine().apply_barrier(index);
    }
    node_.slot().current().logged_users().on_applied(index, entry.term, node_.machine().revision());
    node_.set_applied(index, entry.term);
    node_.replica().note_applied({index, entry.term});
    gate_.publish_applied(index);
    listeners_.tell();
    for (const auto& [sequence, reply] : held_replies_) complete_write(sequence, reply);
    held_replies_.clear();
  }
  listeners_.ring();
  reads_.on_applied(node_.applied());
}

void NodeCore::on_flushes(NodeId origin) {
  const std::vector<machine::Flush> flushes = node_.machine().take_flushes();
  const Instant now = node_.clock().now();
  if (!is_replaying_) flush_log_.add(now, origin, flushes);
  if (!persistence_) return;
  SnapshotSchedule& schedule = persistence_->snapshots().schedule();
  is_replaying_ ? schedule.on_replayed_flush(flushes.front().time) : schedule.on_flush(now);
}

}  // namespace ram::node
