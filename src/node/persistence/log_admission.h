// Decides which records may enter a nearly full log: the writes of clients, and ram's own.
//
// Only a snapshot frees a log, and on a full disk the next one fits only after data is deleted. But
// deletes take room in the log too, at least a page for each sync. So while DiskReports refuses
// writes, a transaction must free more data the less room is left:
//
//   transaction                  at first    after the allowance   in the last room
//   stores a value               its size    its size              1/16 of the data
//   expiry and eviction          nothing     1/512 of the data     1/16 of the data
//   others, also of locks        nothing     anything              1/16 of the data
//
// The allowance is a number of entries, which leaves room for an operator's small deletes. Rounds
// of expiry and eviction would use it up in seconds. Their allowance is one round after each pause,
// and the pauses grow, so that a year takes a few hundred pages.
//
// Records without transactions free nothing. Periodic timestamps are left out. The others follow an
// election, a stop or a change of members, and pass as Raft's own entries do.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/cluster_time.h"
#include "node/local_node.h"
#include "node/persistence/disk_reports.h"
#include "node/writes/own_records.h"

namespace ram::node {

class LogAdmission {
 public:
  // All three outlive this object.
  LogAdmission(LocalNode& node, const DiskReports& reports, OwnRecords& own)
      : node_(node), reports_(reports), own_(own) {}

  // Fails the waiting writes that may not enter. Call it before they are packed.
  void refuse_writes() {
    if (is_restricted() || expiry_stalled_at_) [[unlikely]] {
      follow_disks();
    }
  }
  // How many records this node may have in flight. Those cannot be refused any more.
  size_t window() const;

  // Whether to look for keys to expire or evict now.
  bool is_round_due(Instant now) const { return now >= next_round_; }
  // Whether a transaction of that round may enter. If so, the caller sends it.
  bool admit_round(Instant now, std::string_view removal);
  // `is_stopping`: a member is stopping, which may cost the cluster its quorum.
  bool admits_timestamp(bool is_stopping) const { return !is_restricted() || is_stopping; }

 private:
  bool is_restricted() const { return !reports_.write_refusal().ok(); }
  void follow_disks();
  bool has_allowance() const;
  // `bytes_ahead`: of this node's writes that get into the log first.
  bool admits(std::string_view transaction, size_t bytes_ahead, bool is_allowed) const;

  LocalNode& node_;
  const DiskReports& reports_;
  OwnRecords& own_;
  std::optional<LogIndex> restricted_after_;
  // Keys with an earlier deadline may have stayed because of a full disk.
  std::optional<ElapsedMs> expiry_stalled_at_;
  Instant next_round_ = Instant::min();
  uint64_t round_pages_ = 0;  // taken by rounds that freed too little
};

}  // namespace ram::node
