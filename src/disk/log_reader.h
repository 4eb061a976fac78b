// Replays the segments of a manifest, and tells a torn write from damage.
//
// A batch is written only after the one before it is synced. So a crash can leave zero sectors in
// the last batch alone, and never a bad one. Anything else is damage.
//
// All calls block. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "disk/file_system.h"
#include "disk/format.h"
#include "disk/manifest.h"
#include "disk/segment.h"

namespace ram::disk {

class LogReader {
 public:
  // Brings `manifest` up to date with the log: the vote, the bootstrap note and the segments.
  // `snapshot` is the snapshot's index, or 0.
  LogReader(FileSystem& files, Manifest& manifest, LogIndex snapshot)
      : files_(files), manifest_(manifest), snapshot_(snapshot), applied_(snapshot) {}

  // Reads about `bytes` more, and returns the entries that are now known to be committed.
  std::vector<Entry> read(uint64_t bytes);
  bool is_done() const { return damage_ || segment_ == manifest_.segments.size(); }

  const std::optional<Damage>& damage() const { return damage_; }
  std::vector<Entry> unapplied() const { return {tail_.begin(), tail_.end()}; }
  // The size of the batches that follow the snapshot.
  uint64_t log_bytes() const { return log_bytes_; }

 private:
  Segment& segment() { return manifest_.segments[segment_]; }
  void open_segment();
  void read_sectors(uint64_t bytes);
  void on_sector(const Sector& sector);
  void on_batch();
  void on_entry(Entry entry);
  void on_applied(LogIndex index);
  void fail(std::string cause);

  FileSystem& files_;
  Manifest& manifest_;
  const LogIndex snapshot_;

  size_t segment_ = 0;
  uint64_t offset_ = 0;  // 0: the segment is not open
  uint64_t file_bytes_ = 0;
  std::string buffer_;

  uint64_t batch_ = 0;  // its offset; 0 in the segments after the log's end
  BatchHeader header_;
  std::optional<Damage> gap_;  // the first zero sector: the end, unless a later batch follows
  std::string group_;
  std::optional<size_t> group_segment_;  // where the group began; nullopt if in a deleted segment

  LogIndex applied_;
  std::deque<Entry> tail_;
  std::vector<Entry> committed_;
  uint64_t log_bytes_ = 0;
  std::optional<Damage> damage_;
};

}  // namespace ram::disk
