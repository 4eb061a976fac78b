#include "disk/rescue_reader.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <variant>

#include "base/codec.h"
#include "disk/loader.h"
#include "disk/log_reader.h"
#include "disk/segment.h"
#include "disk/snapshot_file.h"

namespace ram::disk {
namespace {

constexpr uint64_t kRescueBlockBytes = 64U << 10U;

}  // namespace

// Collects the entries whose sectors are all intact. A group is put together with zeros in the
// place of bad sectors. Its records can be told apart until such a hole hits the head of one.
class RescueReader::LogSearch {
 public:
  struct Found {
    Entry entry;
    bool follows_damage = false;
  };

  LogSearch(RescueReader& reader, LogIndex after) : reader_(reader), after_(after) {}

  std::vector<Found> run() {
    for (const Segment& segment : reader_.manifest_.segments) search(segment);
    end_group();
    return std::move(found_);
  }

 private:
  void search(const Segment& segment) {
    const std::string name = segment_name(segment.number);
    const FileSeed seed{reader_.manifest_.identity.member, segment.number};
    uint64_t size = 0;
    const std::error_code error = reader_.files_.size(name, size);
    if (error || size < segment.bytes) {
      reader_.note({name, size, error ? error.message() : "the file is too short"});
    }
    size = std::min(size - size % kSectorBytes, segment.bytes);
    batch_.reset();
    std::string block;
    for (uint64_t offset = segment.begin; offset < size; offset += kSectorBytes) {
      const uint64_t at = (offset - segment.begin) % kRescueBlockBytes;
      if (at == 0) {
        block = reader_.read_or_zeros(name, offset, std::min(kRescueBlockBytes, size - offset));
      }
      const Sector sector =
          decode_sector(std::string_view(block).substr(at, kSectorBytes), seed, offset);
      if (sector.state == Sector::State::kValid) {
        on_sector(sector, offset);
      } else if (sector.state == Sector::State::kBad) {
        reader_.note({name, offset, "wrong checksum"});
      } else if (offset < segment.used) {
        reader_.note({name, offset, "synced data reads as zeros"});
      }
      has_skipped_ |= sector.state != Sector::State::kValid;
    }
    if (size < segment.bytes) {
      end_group();
      has_skipped_ = true;
    }
  }

  void on_sector(const Sector& sector, uint64_t offset) {
    if (sector.batch == offset) begin_batch(sector.header, offset);
    if (sector.batch != batch_) return;
    const uint64_t number = (offset - sector.batch) / kSectorBytes;
    const uint64_t at =
        from_ + (number == 0 ? 0 : number * kSectorPayloadBytes - kBatchHeaderBytes);
    if (at >= group_bytes_ || at < group_.size()) return;
    if (at > group_.size()) holes_.emplace_back(group_.size(), at);
    group_.resize(at);
    group_ += sector.payload.substr(0, group_bytes_ - at);
    if (group_.size() == group_bytes_) end_group();
  }

  // Only the first batch of a segment can continue a group.
  void begin_batch(const BatchHeader& header, uint64_t offset) {
    const bool continues = !batch_ && !has_skipped_ && header.from > 0 &&
                           header.from == group_.size() && header.group_bytes == group_bytes_;
    if (!continues) {
      end_group();
      follows_damage_ |= std::exchange(has_skipped_, false);
      group_bytes_ = header.from == 0 ? header.group_bytes : 0;
    }
    batch_ = offset;
    from_ = header.from;
  }

  void end_group() {
    if (group_.empty()) return;
    const bool is_whole = group_.size() == group_bytes_ && holes_.empty();
    std::vector<Record> records;
    // The decoder has failed in the last record, or right after it.
    if (!decode_records(SharedBytes(std::exchange(group_, {})), records) && !records.empty()) {
      records.pop_back();
    }
    const auto has_hole = [this](uint64_t from, uint64_t to) {
      return std::ranges::any_of(
          holes_, [&](const auto& hole) { return hole.first < to && hole.second > from; });
    };
    uint64_t end = 0;
    for (Record& record : records) {
      std::string bytes;
      Writer out(bytes);
      encode_record(record, out);
      const uint64_t begin = std::exchange(end, end + bytes.size());
      auto* const entry = std::get_if<Entry>(&record);
      if (has_hole(begin, end - (entry != nullptr ? entry->payload.size() : 0))) break;
      if (has_hole(begin, end)) {
        follows_damage_ = true;
      } else if (entry != nullptr) {
        add(std::move(*entry));
      } else if (auto* const note = std::get_if<BootstrapNote>(&record)) {
        reader_.manifest_.bootstrap = std::move(note->bytes);
      }
    }
    follows_damage_ |= !is_whole;
    holes_.clear();
    group_bytes_ = 0;
  }

  void add(Entry entry) {
    const bool follows_damage = std::exchange(follows_damage_, false);
    while (!found_.empty() && found_.back().entry.index >= entry.index) found_.pop_back();
    if (entry.index > after_) found_.push_back({std::move(entry), follows_damage});
  }

  RescueReader& reader_;
  const LogIndex after_;
  std::vector<Found> found_;
  bool follows_damage_ = false;  // the next entry
  bool has_skipped_ = false;     // a sector, since the group began

  std::optional<uint64_t> batch_;  // the batch's offset; nullopt if none has begun in this segment
  uint64_t from_ = 0;              // its offset in the group
  uint64_t group_bytes_ = 0;       // 0: the start of the group is lost
  std::string group_;
  std::vector<std::pair<uint64_t, uint64_t>> holes_;  // begin and end, in group_
};

Status RescueReader::open(bool expects_manifest) {
  std::vector<std::string> names;
  if (const std::error_code error = files_.list(names)) {
    return Status::invalid("cannot list " + files_.path() + ": " + error.message());
  }
  if (is_half_removed(names)) return {};
  Result<Manifest> stored = read_manifest(files_);
  if (stored.status().code() == Code::kInvalid) return stored.status();
  if (!stored.ok()) {
    if (expects_manifest) note({kManifestName, 0, stored.status().message()});
    list_by_headers(names);
    return {};
  }
  manifest_ = std::move(*stored);
  // A copy of a running node's directory may have only the next snapshot.
  const std::string snapshot = snapshot_name(manifest_.snapshot);
  if (manifest_.snapshot != 0 && std::ranges::count(names, snapshot) == 0) {
    note({snapshot, 0, "the file is missing"});
    Manifest rebuilt = rebuild_manifest(files_, names);
    if (rebuilt.snapshot != 0 && rebuilt.identity == manifest_.identity) {
      manifest_ = std::move(rebuilt);
    }
  }
  return {};
}

// Also lists the files whose headers are damaged. Checksums keep out the data of another member.
void RescueReader::list_by_headers(const std::vector<std::string>& names) {
  manifest_ = rebuild_manifest(files_, names);
  const bool has_whole_snapshot = manifest_.snapshot != 0;
  for (const std::string& name : names) {
    uint64_t size = 0;
    if (files_.size(name, size) || size == 0) continue;
    const uint64_t snapshot = file_number(name, kSnapshotPrefix);
    const uint64_t segment = file_number(name, kSegmentPrefix);
    if (!has_whole_snapshot && snapshot > manifest_.snapshot) {
      manifest_.snapshot = snapshot;
      manifest_.snapshot_bytes = size;
    } else if (segment != 0 && !read_segment_header(files_, segment)) {
      manifest_.segments.push_back({.number = segment, .bytes = size - size % kSectorBytes});
    }
  }
  std::ranges::sort(manifest_.segments, {}, &Segment::number);
  if (!manifest_.identity.member && manifest_.snapshot != 0) {
    manifest_.identity = SnapshotReader(files_, manifest_.snapshot).identity();
  }
  const std::vector<std::string> listed = manifest_.file_names();
  for (const std::string& name : names) {
    const bool is_data = name.starts_with(kSegmentPrefix) || name.starts_with(kSnapshotPrefix);
    if (is_data && std::ranges::count(listed, name) == 0) unused_.push_back(name);
  }
  std::ranges::sort(unused_);
}

void RescueReader::read_snapshot(TakePiece take) {
  if (manifest_.snapshot == 0) return;
  SnapshotReader reader(files_, manifest_.snapshot);
  const bool is_own = reader.identity() == manifest_.identity;
  if (is_own) head_ = reader.head();
  if (is_own && reader.bytes() == manifest_.snapshot_bytes) {
    for (std::string piece; !(piece = reader.next_piece()).empty();) take(piece);
    if (!reader.damage()) return;
  }
  note(reader.damage().value_or(
      Damage{snapshot_name(manifest_.snapshot), 0, "the file does not match the manifest"}));
  search_snapshot(take);
}

// A frame may begin at any offset, and its checksum covers that offset.
void RescueReader::search_snapshot(TakePiece take) {
  constexpr uint64_t kHeadBytes = 16;  // the length, its complement and the checksum
  const std::string name = snapshot_name(manifest_.snapshot);
  const FileSeed seed{manifest_.identity.member, manifest_.snapshot};
  uint64_t size = 0;
  if (files_.size(name, size)) return;
  std::string block;
  uint64_t block_offset = 0;
  for (uint64_t offset = 1; offset + kHeadBytes <= size; ++offset) {
    if (offset + kHeadBytes > block_offset + block.size()) {
      block_offset = offset;
      block = read_or_zeros(name, offset, std::min(kRescueBlockBytes, size - offset));
    }
    Reader head(std::string_view(block).substr(offset - block_offset));
    const uint32_t length = head.u32();
    if (head.u32() != ~length || length == 0 || length > size - offset - kHeadBytes) continue;
    const std::string piece = read_or_zeros(name, offset + kHeadBytes, length);
    if (head.u64() != checksum(piece, seed, offset)) continue;
    take(piece);
    offset += kHeadBytes + length - 1;
  }
}

void RescueReader::read_log(TakeEntry take) {
  committed_ = head_.index;
  LogReader log(files_, manifest_, committed_);
  while (!log.is_done()) {
    for (const Entry& entry : log.read(kRescueBlockBytes)) {
      committed_ = entry.index;
      take(entry, false);
    }
  }
  if (const std::optional<Damage>& damage = log.damage()) {
    note(*damage);
    for (const auto& found : LogSearch(*this, committed_).run())
      take(found.entry, found.follows_damage);
  } else {
    for (const Entry& entry : log.unapplied()) take(entry, false);
  }
}

// An I/O error costs only the sectors that cause it.
std::string RescueReader::read_or_zeros(const std::string& name, uint64_t offset, uint64_t size) {
  std::string bytes(size, '\0');
  if (!files_.read(name, offset, bytes)) return bytes;
  for (uint64_t at = 0; at < size;) {
    const std::span<char> part(&bytes[at],
                               std::min(size - at, kSectorBytes - (offset + at) % kSectorBytes));
    if (const std::error_code error = files_.read(name, offset + at, part)) {
      note({name, offset + at, error.message()});
      std::ranges::fill(part, '\0');
    }
    at += part.size();
  }
  return bytes;
}

void RescueReader::note(Damage damage) {
  if (std::ranges::count(damage_, damage.file, &Damage::file) == 0) {
    damage_.push_back(std::move(damage));
  }
}

}  // namespace ram::disk
