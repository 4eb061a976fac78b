#include "disk/scrubber.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <system_error>

#include "disk/segment.h"

namespace ram::disk {

bool Scrubber::step(uint64_t bytes) {
  for (uint64_t read = 0; !damage_;) {
    if (has_read_snapshot_ && segment_ == manifest_.segments.size()) break;
    if (read >= bytes) return false;
    read += has_read_snapshot_ ? read_segment(manifest_.segments[segment_], bytes - read)
                               : read_snapshot();
  }
  return true;
}

uint64_t Scrubber::read_snapshot() {
  SnapshotReader& reader =
      snapshot_ ? *snapshot_ : snapshot_.emplace(files_, manifest_.snapshot, &FileSystem::reread);
  if (const uint64_t bytes = reader.next_piece().size(); bytes > 0) return bytes;
  damage_ = reader.damage();
  if (!damage_ &&
      (reader.identity() != manifest_.identity || reader.bytes() != manifest_.snapshot_bytes)) {
    damage_ = {snapshot_name(manifest_.snapshot), 0, "the file does not match the manifest"};
  }
  snapshot_.reset();
  has_read_snapshot_ = true;
  return 0;
}

uint64_t Scrubber::read_segment(const Segment& segment, uint64_t bytes) {
  const auto fail = [&](std::string cause) {
    damage_ = {segment_name(segment.number), offset_, std::move(cause)};
    return uint64_t{0};
  };
  if (offset_ == 0) {
    const auto header = read_segment_header(files_, segment.number, &FileSystem::reread);
    if (!header || header->identity != manifest_.identity) return fail("unreadable header");
    offset_ = segment.begin;
  }
  std::string sectors(
      std::min(segment.used - offset_, bytes / kSectorBytes * kSectorBytes + kSectorBytes), '\0');
  if (const std::error_code error = files_.reread(segment_name(segment.number), offset_, sectors)) {
    return fail(error.message());
  }
  const FileSeed seed{manifest_.identity.member, segment.number};
  for (size_t at = 0; at < sectors.size(); at += kSectorBytes, offset_ += kSectorBytes) {
    const Sector sector =
        decode_sector(std::string_view(sectors).substr(at, kSectorBytes), seed, offset_);
    if (sector.state != Sector::State::kValid) return fail("wrong checksum");
  }
  if (offset_ == segment.used) {
    ++segment_;
    offset_ = 0;
  }
  return sectors.size();
}

}  // namespace ram::disk
