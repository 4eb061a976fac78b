// Writes snapshots to the data directory, one at a time.
//
// The node's own state is read from a frozen view, a piece in each pass. A peer's snapshot is
// written as it arrives. If the disk cannot keep up with that, the node saves its own state once it
// has installed the snapshot.
//
// If the disk may lack room, the node first reads the state without writing it, to learn its size.
// If it does lack room, the log gives up a part of its preallocated space, if that is enough.
//
// One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "disk/directory.h"
#include "machine/snapshot_codec.h"
#include "node/local_node.h"
#include "node/persistence/disk_status.h"
#include "node/persistence/snapshot_schedule.h"

namespace ram::node {

class SnapshotSaver {
 public:
  // Both outlive this object.
  SnapshotSaver(LocalNode& node, disk::Directory& directory)
      : node_(node), directory_(directory), saved_at_(node.clock().wall()) {}

  // `done` is called when a snapshot that begins after this call is saved, or cannot be. The files
  // then have no value that was deleted before the call.
  void request(FenceDone done);
  void fail_requests(const Status& why);
  // Forgets the snapshot under way. Requires: the directory aborts it too.
  void stop();
  // Whether the first snapshot of a new log renames the files that it replaces, or deletes them.
  void set_keeps_old_files(bool keeps) { keeps_old_files_ = keeps; }
  bool keeps_old_files() const { return keeps_old_files_; }
  void on_loaded(Revision revision);
  // The revision has risen by `count` without a client's write, so those are no unsaved changes.
  void skip_revisions(uint64_t count) {
    revision_ = revision_ + count;
    saved_revision_ = saved_revision_ + count;
  }
  SnapshotSchedule& schedule() { return schedule_; }
  const SnapshotSchedule& schedule() const { return schedule_; }
  // The node is stopping. Damaged files get one more repair, without a pause.
  void hurry() { repairs_left_ = repairs_left_.value_or(1); }
  // That repair is still to come, or under way.
  bool may_repair() const { return repairs_left_ != 0 || goal_ || stage_ != Stage::kIdle; }

  // The rest requires a replica whose log is on the disk.

  // The replica's log was replaced. It installs `token` when a state for it is saved.
  void on_install(const consensus::SnapshotToken& token);
  void on_piece(const StatePiece& piece);
  // More pieces wait for the disk than their share of the memory, so the sender should wait.
  bool is_crowded() const;
  // Processes the disk's completed jobs. Returns true if a snapshot was saved.
  bool poll(Instant now);
  // Begins or continues a snapshot. With `is_needed`, it begins one whatever the size of the log.
  void turn(Instant now, bool is_needed);

  bool is_committing() const { return stage_ == Stage::kCommitting; }
  // A snapshot is due, but does not fit.
  bool lacks_room() const { return static_cast<bool>(shortage_); }
  std::error_code shortage() const { return shortage_; }
  // What the operator can do about `cause`.
  std::string advice_for(std::error_code cause) const;
  // The next snapshot may not fit.
  bool is_low() const { return is_low_; }
  // The log, or the old versions of keys, must not grow until a snapshot is saved.
  bool is_behind() const;
  void report(DiskStatus& status) const;
  void check_invariants() const;

 private:
  enum class Stage : uint8_t { kIdle, kMeasuring, kReading, kReceiving, kCommitting };
  // What a requested snapshot, or one that repairs files, waits for. It must cover the whole log.
  struct Goal {
    LogIndex index;
    disk::Ticket checked = 0;
    Instant deadline;  // without a quorum, the last entries are never applied
    size_t requests = 0;
  };

  void set_goal(Instant now);
  bool has_reached(const Goal& goal, Instant now) const;
  void begin_if_due(Instant now, bool is_needed);
  bool take_room_from_log(Instant now);
  void begin_measuring(bool is_due);
  void measure_piece();
  std::optional<consensus::SnapshotToken> own_token() const;
  void begin_reading();
  void begin(Stage stage, const consensus::SnapshotToken& token, Term applied_term);
  void read_piece();
  void commit();
  void abort();

  LocalNode& node_;
  disk::Directory& directory_;
  SnapshotSchedule schedule_{node_, directory_};
  std::optional<consensus::SnapshotToken> install_;
  std::optional<Goal> goal_;
  std::vector<FenceDone> requested_;

  // The snapshot under way.
  Stage stage_ = Stage::kIdle;
  std::unique_ptr<machine::FrozenState> view_;
  LogIndex index_;
  Revision revision_;
  bool is_for_install_ = false;
  size_t answers_ = 0;        // how many of requested_ it answers
  uint64_t piece_bytes_ = 0;  // so far
  bool is_measured_one_due_ = false;

  bool keeps_old_files_ = false;
  std::error_code shortage_;
  bool has_room_from_log_ = false;  // for the next snapshot
  bool is_low_ = false;
  Instant repair_at_{};
  Instant repaired_at_ = Instant::min();
  Duration repair_pause_{};
  std::optional<int> repairs_left_;  // nothing: any number
  WallMs saved_at_;
  Revision saved_revision_;
};

}  // namespace ram::node
