// What the files of a data directory have in common (docs/formats/data-directory.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/codec.h"
#include "disk/values.h"

namespace ram::disk {

inline constexpr uint32_t kFormatVersion = 1;

inline constexpr char kManifestName[] = "manifest";
inline constexpr char kNewManifestName[] = "manifest.new";
inline constexpr char kRemovedManifestName[] = "manifest.removed";
inline constexpr std::string_view kSegmentPrefix = "log-";
inline constexpr std::string_view kSnapshotPrefix = "snapshot-";
inline constexpr std::string_view kDamagedSuffix = ".damaged";

std::string segment_name(uint64_t number);
std::string snapshot_name(uint64_t number);
// 0 unless `name` is the prefix and a number.
uint64_t file_number(std::string_view name, std::string_view prefix);

// Bytes that land in another place, file or member's directory fail their checksum.
struct FileSeed {
  NodeId member;
  uint64_t number = 0;
};
uint64_t checksum(std::string_view bytes, FileSeed seed, uint64_t offset);

// The start of every file: its magic, the format version and the identity.
void write_preamble(Writer& out, std::string_view magic, const Identity& identity);
Identity read_preamble(Reader& in, std::string_view magic);

// Where and why reading stopped.
struct Damage {
  std::string file;
  uint64_t offset = 0;
  std::string cause;
};
// "DIRECTORY/FILE at offset N: CAUSE".
std::string describe(const Damage& damage, const std::string& directory);

}  // namespace ram::disk
