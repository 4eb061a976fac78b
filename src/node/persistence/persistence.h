// A node's use of its data directory (docs/internals/persistence.md): it loads the directory, is
// the Storage of the replica, and has snapshots saved.
//
// Invariant: the manifest has the node's id only if everything that the node has promised under
// that id is on the disk. So a replica that did not come from the directory begins a new log, and
// the manifest switches to it with the first snapshot.
//
// Calls only queue work for the disk. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "consensus/ports.h"
#include "node/local_node.h"
#include "node/persistence/disk_status.h"
#include "node/persistence/found.h"
#include "node/persistence/leader_disk.h"
#include "node/persistence/replay.h"
#include "node/persistence/snapshot_saver.h"

namespace ram::node {

class Persistence final : public consensus::Storage {
 public:
  // Both outlive this object. Requires: the node's options have a disk.
  Persistence(LocalNode& node, Remains& remains);
  // Releases the node's state, and fails the pending calls.
  void close();

  // ---- loading ----

  void load();
  bool is_loading() const { return stage_ == Stage::kLoading; }
  // The memory of the loaded store, until it is taken or discarded.
  size_t loaded_bytes() const { return replay_ ? replay_->held_bytes() : 0; }
  const Found& found() const { return found_; }
  // Takes on the stored id, and raises the start counter.
  void resume();
  // For Replica::restart(), with this as its Storage if is_logging(). Requires: Found::has_state.
  LoadedState take_loaded();
  // The files stay until a new snapshot is saved.
  void discard_loaded() { replay_.reset(); }

  // ---- the node's id ----

  // The manifest has the node's id, or is about to.
  bool is_resumable() const;
  // Stores whether the loaded files are a copy of those of the node at this node's address.
  void mark_as_copy(bool is_copy);
  // The first step puts the id into the manifest.
  void save_bootstrap(const FoundingNote& note);
  // The replica is that of a recovered cluster. The node is frozen until that is saved.
  void switch_cluster();
  // Replaces the parent's entries from `index` on by the child's first, which counts as committed.
  // Requires: is_logging().
  void save_fork(LogIndex index, const consensus::LogEntry& entry);
  // Nothing is written after any of these three.
  void give_up_id(const Former& heir);
  void remove_files();
  void set_files_aside();
  // For a stop: saves the applied index, behind everything that is queued, and checks the files.
  void flush();
  // resume() and the calls of this section have reached the disk.
  bool is_synced() const;

  // ---- in each pass ----

  // Processes the disk's completed jobs.
  void poll(Instant now);
  // Connects a replica to the disk, and saves snapshots. Requires: a replica.
  void connect_replica(Instant now);
  void save_snapshots(Instant now);
  // Submits the queued jobs to the disk.
  void start_jobs(Instant now);

  // ---- the replica ----

  // The replica writes to this disk.
  bool is_logging() const { return stage_ == Stage::kPending || stage_ == Stage::kOk; }
  SnapshotSaver& snapshots() { return snapshots_; }
  LeaderDisk& leader() { return leader_; }
  void save(FenceDone done);
  // Records the applied index now, and not only with the next entries.
  void save_applied();
  consensus::Ticket save_vote(Term term, NodeId voted_for) override;
  consensus::Ticket append(LogIndex from, std::span<const consensus::LogEntry> entries) override;
  bool has_room(consensus::EntryKind kind, size_t entries, size_t bytes) const override;

  // ---- state ----

  // The node must neither send nor serve.
  bool freezes_node() const;
  Status failure() const;
  void on_wrong_shard(std::string why) { found_.wrong_shard = std::move(why); }
  bool is_full() const;
  // The disk is full, and the last room in its log is kept for writes that delete much.
  bool is_nearly_blocked() const;
  // How much more the log of this full disk can take.
  uint64_t room_for_deletes() const;
  // How much more the log could take if it got all free space.
  uint64_t room_on_volume() const;
  // What to do about this full disk, with the sizes.
  std::string full_advice() const;
  // The text of the note disk-low; empty if there is room.
  std::string low_space() const;
  // The full disk has made the replica drop entries.
  bool is_blocked() const { return refused_bytes_ > 0 && is_full(); }
  // When the log last made progress, or had nothing to write.
  Instant last_progress() const { return last_progress_; }
  // A restart would find the log up to here.
  LogIndex synced() const;
  DiskStatus status() const;
  void check_invariants() const;

 private:
  enum class Stage : uint8_t {
    kLoading,
    kUnused,     // the files, if any, are not those of this id
    kSurviving,  // the same, and the replica has their data
    kStarting,   // the manifest has the id, and there is no replica yet
    kOpening,    // a new log is being created
    kPending,    // the replica writes to it, and the first snapshot is not saved yet
    kOk,
    kClosed,
  };

  disk::Identity identity(ClusterId cluster) const;
  void open_log();
  void attach(Instant now);
  void record_applied();
  void ask_for_dropped_entries();
  uint64_t usable_log_bytes() const;
  void log_space();
  void log_damage();

  LocalNode& node_;
  disk::Directory& directory_;
  Stage stage_ = Stage::kLoading;
  Found found_;
  std::unique_ptr<Replay> replay_;  // until its state is taken or discarded
  SnapshotSaver snapshots_{node_, directory_};
  LeaderDisk leader_{node_};
  bool is_recovering_ = false;

  disk::Ticket awaited_ = 0;  // by is_synced()
  disk::Ticket opened_ = 0;   // of the new log
  disk::Ticket queued_ = 0;   // the replica's last
  disk::Ticket synced_ = 0;
  Instant last_progress_{};
  LogIndex unlogged_;  // the state may have come this far by a snapshot, and not by the log
  // The last entries for which there was no room.
  mutable size_t refused_entries_ = 0;
  mutable size_t refused_bytes_ = 0;
  bool was_full_ = false;
  bool was_low_ = false;
  bool has_judged_volume_ = false;
  bool was_damaged_ = false;
  uint64_t damaged_files_ = 0;  // that are logged
  bool is_stopping_ = false;
};

}  // namespace ram::node
