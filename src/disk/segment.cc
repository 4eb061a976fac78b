#include "disk/segment.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>

#include "base/check.h"

namespace ram::disk {
namespace {

constexpr size_t kSectorCheckedBytes = kSectorBytes - sizeof(uint64_t);
enum RecordTag : uint8_t { kEntryTag = 1, kVoteTag = 2, kBootstrapTag = 3, kAppliedTag = 4 };
static_assert(sizeof(BatchHeader) == kBatchHeaderBytes);

}  // namespace

uint64_t record_bytes_max(const Record& record) {
  if (const auto* entry = std::get_if<Entry>(&record)) {
    return kRecordOverheadMax + entry->payload.size();
  }
  const auto* note = std::get_if<BootstrapNote>(&record);
  return kRecordOverheadMax + (note != nullptr ? note->bytes.size() : 0);
}

void encode_record(const Record& record, Writer& out) {
  if (const auto* entry = std::get_if<Entry>(&record)) {
    out.u8(kEntryTag);
    out.varint(entry->index.value);
    out.varint(entry->term.value);
    out.u8(entry->kind);
    out.bytes(entry->payload.view());
  } else if (const auto* vote = std::get_if<Vote>(&record)) {
    out.u8(kVoteTag);
    out.varint(vote->term.value);
    out.u64(vote->voted_for.value);
  } else if (const auto* note = std::get_if<BootstrapNote>(&record)) {
    out.u8(kBootstrapTag);
    out.bytes(note->bytes);
  } else {
    out.u8(kAppliedTag);
    out.varint(std::get<Applied>(record).index.value);
  }
}

bool decode_records(const SharedBytes& group, std::vector<Record>& records) {
  Reader in(group.view());
  while (!in.rest().empty()) {
    switch (in.u8()) {
      case kEntryTag:
        records.emplace_back(
            Entry{LogIndex(in.varint()), Term(in.varint()), in.u8(), group.part(in.bytes())});
        break;
      case kVoteTag:
        records.emplace_back(Vote{Term(in.varint()), NodeId(in.u64())});
        break;
      case kBootstrapTag:
        records.emplace_back(BootstrapNote{std::string(in.bytes())});
        break;
      case kAppliedTag:
        records.emplace_back(Applied{LogIndex(in.varint())});
        break;
      default:
        in.fail();
    }
  }
  return in.ok();
}

uint64_t batch_bytes_for(uint64_t group_bytes, uint64_t page_bytes) {
  const uint64_t per_page = page_bytes / kSectorBytes * kSectorPayloadBytes;
  return (kBatchHeaderBytes + group_bytes + per_page - 1) / per_page * page_bytes;
}

size_t frame_batch(std::string_view group, size_t from, FileSeed seed, uint64_t offset,
                   std::string& batch) {
  RAM_CHECK(group.size() <= std::numeric_limits<uint32_t>::max());
  const BatchHeader header{static_cast<uint32_t>(batch.size() / kSectorBytes),
                           static_cast<uint32_t>(group.size()), static_cast<uint32_t>(from)};
  std::memcpy(batch.data(), &header, sizeof header);
  const auto number = static_cast<uint32_t>(offset / kSectorBytes);
  for (size_t at = 0; at < batch.size(); at += kSectorBytes) {
    char* sector = batch.data() + at;
    const size_t skipped = at == 0 ? sizeof header : 0;
    const size_t copied = group.copy(sector + skipped, kSectorPayloadBytes - skipped, from);
    from += copied;
    std::fill(sector + skipped + copied, sector + kSectorPayloadBytes, '\0');
    std::memcpy(sector + kSectorPayloadBytes, &number, sizeof number);
    const uint64_t sum = checksum({sector, kSectorCheckedBytes}, seed, offset + at);
    std::memcpy(sector + kSectorCheckedBytes, &sum, sizeof sum);
  }
  return from;
}

Sector decode_sector(std::string_view bytes, FileSeed seed, uint64_t offset) {
  static constexpr std::array<char, kSectorBytes> kZeros{};
  if (bytes == std::string_view(kZeros.data(), kZeros.size())) return {Sector::State::kZero};
  Reader in(bytes);
  Reader payload(in.raw(kSectorPayloadBytes));
  Sector sector{Sector::State::kValid, uint64_t{in.u32()} * kSectorBytes};
  if (in.u64() != checksum(bytes.substr(0, kSectorCheckedBytes), seed, offset)) return {};
  if (sector.batch == offset) {
    sector.header = {payload.u32(), payload.u32(), payload.u32()};
    if (sector.header.sectors == 0) return {};
  }
  sector.payload = payload.rest();
  return sector;
}

std::string encode_segment_header(const Identity& identity, uint64_t number, uint64_t page_bytes) {
  std::string preamble;
  Writer out(preamble);
  write_preamble(out, kSegmentMagic, identity);
  std::string batch(batch_bytes_for(preamble.size(), page_bytes), '\0');
  frame_batch(preamble, 0, {.number = number}, 0, batch);
  return batch;
}

std::optional<SegmentHeader> read_segment_header(FileSystem& files, uint64_t number,
                                                 ReadCall read) {
  std::string preamble;
  std::string bytes(kSectorBytes, '\0');
  uint64_t end = kSectorBytes;
  for (uint64_t offset = 0; offset < end; offset += kSectorBytes) {
    if ((files.*read)(segment_name(number), offset, bytes)) return std::nullopt;
    const Sector sector = decode_sector(bytes, {.number = number}, offset);
    if (sector.state != Sector::State::kValid || sector.batch != 0) return std::nullopt;
    if (offset == 0) end = uint64_t{sector.header.sectors} * kSectorBytes;
    preamble += sector.payload;
  }
  Reader in(preamble);
  SegmentHeader header{read_preamble(in, kSegmentMagic), end};
  if (!in.ok()) return std::nullopt;
  return header;
}

}  // namespace ram::disk
