// Rereads the files of a running node in small steps, and checks their checksums.
//
// It reads only bytes that were synced when it began, past the page cache. The log's worker may
// write, erase or delete the same files meanwhile, so LogWriter::finish_scrub() judges the result.
//
// All calls block. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "disk/file_system.h"
#include "disk/format.h"
#include "disk/manifest.h"
#include "disk/snapshot_file.h"

namespace ram::disk {

class Scrubber {
 public:
  Scrubber(FileSystem& files, Manifest manifest)
      : files_(files),
        manifest_(std::move(manifest)),
        has_read_snapshot_(manifest_.snapshot == 0) {}

  // Reads about `bytes` more. True: it has read everything, or has found damage.
  bool step(uint64_t bytes);
  uint64_t snapshot() const { return manifest_.snapshot; }
  const std::optional<Damage>& damage() const { return damage_; }

 private:
  // Both return the bytes that they have read.
  uint64_t read_snapshot();
  uint64_t read_segment(const Segment& segment, uint64_t bytes);

  FileSystem& files_;
  const Manifest manifest_;
  std::optional<SnapshotReader> snapshot_;
  bool has_read_snapshot_;
  size_t segment_ = 0;
  uint64_t offset_ = 0;  // 0: its header is next
  std::optional<Damage> damage_;
};

}  // namespace ram::disk
