// Reads all that is intact in a data directory, and writes nothing.
//
// Intact files go through the readers of a node. Where those stop at damage, this searches the rest
// for snapshot pieces and log entries whose checksums are right.
//
// All calls block. One thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "disk/file_system.h"
#include "disk/format.h"
#include "disk/manifest.h"
#include "disk/values.h"
#include "ram/status.h"

namespace ram::disk {

class RescueReader {
 public:
  using TakePiece = FunctionRef<void(std::string_view piece)>;
  // If `follows_damage` is set, lost records may have replaced the entries before this one.
  using TakeEntry = FunctionRef<void(const Entry& entry, bool follows_damage)>;

  // `files` outlives this object.
  explicit RescueReader(FileSystem& files) : files_(files) {}

  // Call these three once, in this order. Errors: as read_manifest(), for a newer version.
  Status open(bool expects_manifest);
  // After damage, some pieces are missing, and others come twice.
  void read_snapshot(TakePiece take);
  // All entries after the snapshot, committed or not, by rising index. After damage there are gaps.
  void read_log(TakeEntry take);

  // Its bootstrap note is that of the log so far.
  const Manifest& manifest() const { return manifest_; }
  // Empty if there is none, or it is unreadable.
  const SnapshotHead& snapshot_head() const { return head_; }
  // The entries up to this one were committed, and precede all damage of the log.
  LogIndex committed() const { return committed_; }
  // The first damage of each file.
  const std::vector<Damage>& damage() const { return damage_; }
  // Without a manifest: the files that belong to another member, or to another snapshot.
  const std::vector<std::string>& unused_files() const { return unused_; }

 private:
  class LogSearch;

  void list_by_headers(const std::vector<std::string>& names);
  void search_snapshot(TakePiece take);
  std::string read_or_zeros(const std::string& name, uint64_t offset, uint64_t size);
  void note(Damage damage);

  FileSystem& files_;
  Manifest manifest_;
  SnapshotHead head_;
  LogIndex committed_;
  std::vector<Damage> damage_;
  std::vector<std::string> unused_;
};

}  // namespace ram::disk
