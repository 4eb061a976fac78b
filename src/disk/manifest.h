// The manifest names the member that owns the directory, and lists the files that are in use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "disk/file_system.h"
#include "disk/values.h"
#include "ram/status.h"

namespace ram::disk {

// A segment is filled to its end before the next one is used.
struct Segment {
  uint64_t number = 0;
  uint64_t begin = 0;  // the offset of the first batch that counts
  uint64_t used = 0;   // batches up to this offset are synced
  uint64_t bytes = 0;
  // The log's highest index after the last group that touches this segment; not stored.
  LogIndex highest;

  uint64_t room() const { return bytes - used; }
};

struct Manifest {
  Identity identity;
  uint64_t starts = 0;
  Vote vote;
  std::string bootstrap;
  std::optional<std::string> given_up;
  uint64_t snapshot = 0;  // its number; 0: none
  uint64_t snapshot_bytes = 0;
  std::vector<Segment> segments;

  std::vector<std::string> file_names() const;
  uint64_t file_bytes() const;
};

std::string encode_manifest(const Manifest& manifest);

// Errors: kUnavailable with the cause, if it is missing or damaged; kInvalid with a whole message,
// if it is of a newer version or this user may not open it.
Result<Manifest> read_manifest(FileSystem& files);

}  // namespace ram::disk
