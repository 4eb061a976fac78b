#include "node/persistence/leader_disk.h"

#include <algorithm>
#include <string>
#include <utility>

#include "machine/record.h"
#include "node/membership/membership.h"
#include "node/persistence/disk_reports.h"
#include "node/persistence/persistence.h"

namespace ram::node {

bool LeaderDisk::has_room(const SharedBytes& record) const {
  return node_.persistence()->has_room(consensus::EntryKind::kRecord, 1, record.size());
}

bool LeaderDisk::hold(Instant now, const SharedBytes& record) {
  if (held_in_ != node_.replica().term()) held_.clear();
  if (held_.empty()) {
    if (has_room(record)) return false;
    held_in_ = node_.replica().term();
    held_since_ = now;
    held_bytes_ = 0;
  }
  // The leader makes the other kinds itself, once in a term.
  const bool is_resent =
      machine::RecordReader(record.view()).header().kind == machine::RecordKind::kTransactions;
  if (is_resent && held_bytes_ > node_.options().limits.held_bytes) return true;
  held_bytes_ += record.size();
  held_.push_back(record);
  return true;
}

void LeaderDisk::release(FunctionRef<void(SharedBytes& record)> submit) {
  if (!node_.leads() || held_in_ != node_.replica().term()) held_.clear();
  for (; !held_.empty() && has_room(held_.front()); held_.pop_front()) {
    held_bytes_ -= held_.front().size();
    submit(held_.front());
  }
}

void LeaderDisk::beat(Instant now, Membership& membership, const DiskReports& reports) {
  const Persistence& disk = *node_.persistence();
  if (!disk.is_logging()) return;
  if (disk.is_full()) held_since_ = now;
  const Timeouts& timeouts = node_.timeouts();
  const Instant slow_before = now - timeouts.election_max;
  const bool takes_no_records = disk.is_full() || (is_holding() && held_since_ <= slow_before);
  if (!takes_no_records && disk.last_progress() > slow_before) {
    // Disks tend to fill together, so the others get time to report theirs.
    next_hand_over_ = std::max(next_hand_over_, now + timeouts.missed_heartbeats);
  }
  if (now < next_hand_over_ || membership.is_handing_over()) return;
  const consensus::Replica& replica = node_.replica();
  for (const Successor& server : membership.succession().successors(now)) {
    if (node_.full_until().contains(server.id)) continue;
    // An election takes three syncs, and gains nothing if the successor's disk is no better.
    if (!reports.has_better_disk(server.id)) continue;
    const LogIndex match = replica.match(server.id);
    if (match < replica.commit() || (!takes_no_records && match <= replica.synced_index()))
      continue;
    if (!membership.transfer_to(now, server.id).empty() || !membership.is_handing_over()) continue;
    node_.log().warning(std::string("this leader hands over, because its disk is ") +
                        (disk.is_full() ? "full" : "slow"));
    backoff_ = std::max(std::min(2 * backoff_, timeouts.lag_backoff_max), timeouts.lag_backoff_min);
    next_hand_over_ = now + backoff_;
    return;
  }
}

}  // namespace ram::node
