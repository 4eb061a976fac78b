#include "disk/snapshot_file.h"

#include <limits>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/codec.h"

namespace ram::disk {
namespace {

// The length, its complement and the checksum. A damaged length must not size an allocation.
constexpr size_t kFrameHeaderBytes = 16;

}  // namespace

bool is_unwritten_snapshot(std::string_view start) {
  if (start.size() < kFrameHeaderBytes) return false;
  Reader in(start);
  const uint32_t length = in.u32();
  return in.u32() == ~length &&
         start.find_first_not_of('\0', kFrameHeaderBytes) == std::string_view::npos;
}

SnapshotWriter::SnapshotWriter(FileSystem& files, uint64_t number, const Identity& identity,
                               const SnapshotHead& head, uint64_t sync_bytes)
    : files_(files),
      errors_(files),
      name_(snapshot_name(number)),
      seed_{identity.member, number},
      sync_bytes_(sync_bytes) {
  Writer out(head_);
  write_preamble(out, kSnapshotMagic, identity);
  out.varint(head.index.value);
  out.varint(head.term.value);
  out.bytes(head.token);
}

bool SnapshotWriter::write(std::span<const SharedBytes> pieces, bool is_last) {
  if (offset_ == 0) {
    for (uint64_t bytes = 0; !files_.size(name_, bytes);) name_ = snapshot_name(++seed_.number);
    if (!errors_.attempt(files_.create(name_), "create", name_)) return false;
    if (!write_frame(head_)) return false;
  }
  for (const SharedBytes& piece : pieces) {
    if (!write_frame(piece.view())) return false;
    if (offset_ - synced_ >= sync_bytes_ && !sync()) return false;
  }
  if (!is_last) return true;
  if (!write_frame("") || !sync()) return false;
  files_.close(name_);
  return true;
}

bool SnapshotWriter::write_frame(std::string_view payload) {
  RAM_CHECK(payload.size() <= std::numeric_limits<uint32_t>::max());
  std::string header;
  Writer out(header);
  out.u32(static_cast<uint32_t>(payload.size()));
  out.u32(~static_cast<uint32_t>(payload.size()));
  out.u64(checksum(payload, {offset_ == 0 ? NodeId() : seed_.member, seed_.number}, offset_));
  for (const std::string_view part : {std::string_view(header), payload}) {
    if (!attempt(files_.write(name_, offset_, part), "write")) return false;
    offset_ += part.size();
  }
  return true;
}

bool SnapshotWriter::sync() {
  if (!attempt(files_.sync(name_), "sync")) return false;
  files_.drop_cache(name_);
  synced_ = offset_;
  return true;
}

bool SnapshotWriter::attempt(std::error_code error, const char* verb) {
  return error != std::errc::no_such_file_or_directory && errors_.attempt(error, verb, name_);
}

SnapshotReader::SnapshotReader(FileSystem& files, uint64_t number, ReadCall read)
    : files_(files), read_(read), name_(snapshot_name(number)), seed_{.number = number} {
  if (const std::error_code error = files_.size(name_, size_)) {
    damage_ = {name_, 0, error.message()};
  }
  const std::string first = read_frame(offset_);
  if (damage_) return;
  Reader in(first);
  identity_ = read_preamble(in, kSnapshotMagic);
  head_ = {LogIndex(in.varint()), Term(in.varint()), std::string(in.bytes())};
  if (!in.finished()) damage_ = {name_, 0, "invalid header"};
  seed_.member = identity_.member;
  uint64_t last = size_ - kFrameHeaderBytes;
  read_frame(last);
}

SnapshotReader::~SnapshotReader() {
  files_.close(name_);
}

std::string SnapshotReader::next_piece() {
  constexpr uint64_t kCachedBytesMax = 64U << 20U;
  const uint64_t before = offset_;
  std::string piece = read_frame(offset_);
  if (piece.empty() || before / kCachedBytesMax != offset_ / kCachedBytesMax) {
    files_.drop_cache(name_);
  }
  return piece;
}

std::string SnapshotReader::read_frame(uint64_t& offset) {
  if (damage_) return {};
  const auto fail = [&](std::string cause) {
    damage_ = {name_, offset, std::move(cause)};
    return std::string();
  };
  if (size_ - offset < kFrameHeaderBytes) return fail("the file is too short");
  std::string header(kFrameHeaderBytes, '\0');
  if (const auto error = (files_.*read_)(name_, offset, header)) return fail(error.message());
  Reader in(header);
  const uint32_t length = in.u32();
  const uint64_t start = offset + kFrameHeaderBytes;
  if (in.u32() != ~length || length > size_ - start) return fail("invalid length");
  std::string payload(length, '\0');
  if (const auto error = (files_.*read_)(name_, start, payload)) return fail(error.message());
  if (in.u64() != checksum(payload, seed_, offset)) return fail("wrong checksum");
  offset = start + length;
  return payload;
}

}  // namespace ram::disk
