// A node's data directory: a manifest, a snapshot and a log (docs/formats/data-directory.md).
//
// No call blocks. Calls only queue work, submit() starts it, and the caller polls for results.
// Tickets count from 1, and complete in order. After an I/O error nothing completes any more.
//
// First load(). Then resume() continues the stored log, or begin_log() starts another.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "disk/faults.h"
#include "disk/file_system.h"
#include "disk/jobs.h"
#include "disk/values.h"
#include "ram/status.h"

namespace ram::disk {

using Ticket = uint64_t;

// The name of the node that owns the files; empty if there is none, or none is readable. Blocks.
// Errors: kInvalid, "... was written by a newer version".
Result<std::string> stored_name(FileSystem& files);

struct DirectoryOptions {
  Sizes sizes;
  Faults faults;
  // If both are set, `on_sync` gets the duration of each batch, on the loop thread.
  std::function<Instant()> clock;  // thread-safe
  std::function<void(Duration)> on_sync;
};

struct SnapshotSwitch {
  bool drops_log = false;        // a peer's snapshot: all entries appended so far are void
  bool keeps_old_files = false;  // those from before begin_log() become *.damaged
};

enum class SnapshotState : uint8_t {
  kNone,  // none was begun, or it was aborted
  kWriting,
  kSaved,
  kNoRoom,  // the partial file is deleted, and further pieces are ignored
};

class Directory {
 public:
  // `files` outlives this object. No job runs or completes after it is destroyed.
  Directory(FileSystem& files, Jobs& jobs, DirectoryOptions options = {});
  ~Directory();

  // Starts the queued work. Call it at the end of each pass; it is cheap when there is none.
  // Returns when to call it again to retry on a full disk, or Instant::max().
  Instant submit(Instant now);
  // This ticket and all before it are on disk.
  Ticket synced() const;
  // kUnavailable after an I/O error; kInvalid for the files of a newer version.
  const Status& failure() const;

  // Reads the directory from its start, and changes nothing in it. If it is in use, the snapshot is
  // aborted, and the queued work is finished first as far as there is room.
  void load();
  // Nothing while the next step is being read. The last step has `end`.
  std::optional<LoadStep> take_loaded();

  // Raises the start counter, and opens a new segment; waits for room.
  // Requires: the contents have an id that was not given up, and no damage.
  Ticket resume();
  // Starts an empty log without a vote; waits for room, and aborts the snapshot. A restart finds
  // the previous files until adopt_log() completes or a snapshot is saved.
  Ticket begin_log(Identity identity, uint64_t starts = 1);
  // Puts the id and the begun log into the manifest without a snapshot, if they are not there yet.
  Ticket adopt_log();
  // These three close the log and abort the snapshot. A directory without an id records no note.
  Ticket give_up_id(std::string note);
  Ticket remove_files();
  // As remove_files(), but snapshots and segments become *.damaged.
  Ticket set_files_aside();

  // These may follow resume() or begin_log() at once. Without room they wait, as does all later
  // work. An entry follows the previous one, or supersedes the entries from its index on.
  Ticket append(Entry entry);
  Ticket save_vote(Vote vote);
  Ticket save_bootstrap(std::string note);
  // The entries appended so far are committed up to `index`. The next batch records that.
  void set_applied(LogIndex index);
  // Records the applied index now, if there is a log with room.
  Ticket flush();

  // Whether entries with this much payload fit into the preallocated segments, besides the queue
  // and the reserve. If not, submit() allocates more.
  bool has_room(uint64_t bytes, uint64_t entries = 1);
  // The last attempt to preallocate, or to write the manifest, found no room.
  bool is_full() const;
  uint64_t unsynced_bytes() const;

  // Aborts the snapshot that is being written. Requires: resume() or begin_log() was called.
  void begin_snapshot(const SnapshotHead& head);
  void add_piece(SharedBytes piece);
  // Syncs the file, and switches the manifest after the entries that are queued by then. Unless
  // `drops_log`, the log reaches the snapshot's index or starts right after it. With it, append
  // nothing until the snapshot is saved.
  void commit_snapshot(SnapshotSwitch how = {});
  // A committed snapshot may still be saved, before any later ticket completes.
  void abort_snapshot();
  SnapshotState snapshot_state() const;
  // Of pieces that are not written yet. The caller bounds them.
  uint64_t unwritten_snapshot_bytes() const;

  const std::string& path() const;
  uint64_t snapshot_bytes() const;  // of the saved one
  uint64_t log_bytes() const;       // written since the saved snapshot was begun, with padding
  uint64_t file_bytes() const;
  uint64_t syncs() const;  // of the log

 private:
  struct Inside;
  std::unique_ptr<Inside> inside_;
};

}  // namespace ram::disk
