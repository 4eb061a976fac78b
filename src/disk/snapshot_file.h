// A snapshot file is a run of checksummed frames: the head, the pieces, and an empty one.
//
// All calls block. One thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "disk/file_system.h"
#include "disk/format.h"
#include "disk/io_errors.h"
#include "disk/values.h"

namespace ram::disk {

inline constexpr std::string_view kSnapshotMagic = "ram-snp\n";

// Whether a file that begins with `start` has only zeros after the header of a first frame.
bool is_unwritten_snapshot(std::string_view start);

class SnapshotWriter {
 public:
  SnapshotWriter(FileSystem& files, uint64_t number, const Identity& identity,
                 const SnapshotHead& head, uint64_t sync_bytes);

  // The first call creates the file, and the last one syncs it. False on a shortage or a failure,
  // and if somebody has deleted the file.
  bool write(std::span<const SharedBytes> pieces, bool is_last);
  // Higher than the given one, if the first call has found a file with that name.
  uint64_t number() const { return seed_.number; }
  uint64_t bytes() const { return offset_; }
  const Status& failure() const { return errors_.failure(); }
  std::error_code shortage() const { return errors_.shortage(); }

 private:
  bool write_frame(std::string_view payload);
  bool sync();
  bool attempt(std::error_code error, const char* verb);

  FileSystem& files_;
  IoErrors errors_;
  std::string name_;
  FileSeed seed_;
  std::string head_;
  uint64_t sync_bytes_;
  uint64_t offset_ = 0;
  uint64_t synced_ = 0;
};

class SnapshotReader {
 public:
  // Reads the head, and checks that the file has its end.
  SnapshotReader(FileSystem& files, uint64_t number, ReadCall read = &FileSystem::read);
  ~SnapshotReader();
  SnapshotReader(const SnapshotReader&) = delete;
  SnapshotReader& operator=(const SnapshotReader&) = delete;

  const Identity& identity() const { return identity_; }
  const SnapshotHead& head() const { return head_; }
  uint64_t bytes() const { return size_; }
  // Empty at the end, and after damage.
  std::string next_piece();
  const std::optional<Damage>& damage() const { return damage_; }

 private:
  std::string read_frame(uint64_t& offset);

  FileSystem& files_;
  ReadCall read_;
  std::string name_;
  FileSeed seed_;
  Identity identity_;
  SnapshotHead head_;
  uint64_t size_ = 0;
  uint64_t offset_ = 0;
  std::optional<Damage> damage_;
};

}  // namespace ram::disk
