// The bytes of the log. Records that are written together form a group, which a restart finds whole
// or not at all. A group is one batch, or one in each segment that it touches. A batch is a run of
// sectors, each with its own checksum.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/codec.h"
#include "disk/file_system.h"
#include "disk/format.h"
#include "disk/values.h"

namespace ram::disk {

inline constexpr std::string_view kSegmentMagic = "ram-log\n";
inline constexpr size_t kSectorPayloadBytes = kSectorBytes - sizeof(uint32_t) - sizeof(uint64_t);
inline constexpr size_t kBatchHeaderBytes = 3 * sizeof(uint32_t);
inline constexpr size_t kRecordOverheadMax = 32;

struct BootstrapNote {
  std::string bytes;
};
struct Applied {
  LogIndex index;
};
using Record = std::variant<Entry, Vote, BootstrapNote, Applied>;

uint64_t record_bytes_max(const Record& record);
void encode_record(const Record& record, Writer& out);
// Payloads point into `group`. False if it is invalid.
bool decode_records(const SharedBytes& group, std::vector<Record>& records);

// The size of a batch that holds so many bytes of a group.
uint64_t batch_bytes_for(uint64_t group_bytes, uint64_t page_bytes);

// Fills `batch`, whose place is `offset`, from `group` at `from`. Returns the next `from`.
size_t frame_batch(std::string_view group, size_t from, FileSeed seed, uint64_t offset,
                   std::string& batch);

struct BatchHeader {
  uint32_t sectors = 0;
  uint32_t group_bytes = 0;
  uint32_t from = 0;
};

struct Sector {
  enum class State : uint8_t { kValid, kZero, kBad };
  State state = State::kBad;
  uint64_t batch = 0;  // the offset of its first sector
  BatchHeader header;  // in the first sector
  std::string_view payload;
};
// Requires: `bytes` is one sector.
Sector decode_sector(std::string_view bytes, FileSeed seed, uint64_t offset);

// A segment's first batch holds the identity.
std::string encode_segment_header(const Identity& identity, uint64_t number, uint64_t page_bytes);
struct SegmentHeader {
  Identity identity;
  uint64_t bytes = 0;
};
std::optional<SegmentHeader> read_segment_header(FileSystem& files, uint64_t number,
                                                 ReadCall read = &FileSystem::read);

}  // namespace ram::disk
