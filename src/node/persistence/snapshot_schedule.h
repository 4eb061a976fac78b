// When a node should save a snapshot, and whether its disk has room for one.
//
// The size of the next snapshot is estimated from the last known size, and from how the data's
// memory has changed since then. Growth counts in full, so the estimate errs on the large side.
//
// The old snapshot and the log are the only way to undo a mistaken flush. So for an hour after a
// flush, the node saves only the snapshots that it needs.
//
// One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "base/ids.h"
#include "disk/directory.h"
#include "node/local_node.h"

namespace ram::node {

class SnapshotSchedule {
 public:
  static constexpr Duration kFlushUndoTime = std::chrono::hours(1);

  // Both outlive this object.
  SnapshotSchedule(const LocalNode& node, const disk::Directory& directory)
      : node_(node), directory_(directory) {}

  void on_loaded() { peak_bytes_ = directory_.snapshot_bytes(); }
  void on_applied(Duration took) { apply_time_ += took; }
  // Starts the hour, unless it is running.
  void on_flush(Instant now);
  // The same for a flush in the directory's log, in the log's order.
  void on_replayed_flush(WallMs time);
  // Call it in each pass.
  void note_data_size();
  // A snapshot, or a run that only measures one, begins. It ends with one of the next three calls.
  void on_begun();
  void on_measured(uint64_t bytes);
  void on_saved(Instant now);
  void on_no_room(Instant now, uint64_t wasted_bytes);

  // The log must not grow much further.
  bool is_due(Instant now) const;
  // A snapshot would free much space, or shorten a restart.
  bool is_worthwhile() const;
  // Ends the hour if it is over, or if a disk needs the room. Call it before keeps_flushed_data().
  void review_flush(Instant now);
  bool keeps_flushed_data() const { return flushed_at_.has_value(); }
  // How much more the log may grow before the node takes no further writes.
  uint64_t log_bytes_left() const;

  uint64_t expected_bytes() const;
  bool fits() const { return spare_bytes() >= 0; }
  uint64_t missing_bytes() const { return fits() ? 0 : static_cast<uint64_t>(-spare_bytes()); }
  // The log gives some of its room to the next snapshot. If another program takes that space
  // first, further attempts come after longer and longer pauses, or when the data has halved.
  bool may_release_room(Instant now) const;
  void on_room_released(Instant now);
  // The data may double until the next snapshot is due.
  bool is_low() const;
  // The data's size has changed too much for the estimate to be trusted.
  bool is_estimate_old() const;
  // False for a while after a snapshot has run out of room, unless there is clearly more now.
  bool may_try(Instant now) const;

 private:
  uint64_t log_bytes_wanted() const;
  int64_t spare_bytes() const;

  const LocalNode& node_;
  const disk::Directory& directory_;

  // Since the last snapshot began.
  uint64_t peak_bytes_ = 0;  // of the data's memory
  Duration apply_time_{};
  LogIndex applied_;
  Instant saved_at_ = Instant::min();

  std::optional<Instant> flushed_at_;           // the start of the hour
  std::optional<Instant> flushed_after_begun_;  // the first flush that the next snapshot lacks

  LogIndex begun_applied_;
  uint64_t begun_memory_ = 0;
  int64_t begun_spare_ = 0;
  uint64_t known_memory_ = 0;  // when a snapshot had `known_bytes_`
  uint64_t known_bytes_ = 0;

  Instant failed_at_ = Instant::min();
  uint64_t wasted_bytes_ = 0;
  int64_t failed_spare_ = 0;

  Instant next_release_ = Instant::min();
  Duration release_pause_{};
  uint64_t released_for_bytes_ = 0;  // the expected size
};

}  // namespace ram::node
