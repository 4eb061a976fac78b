#include "disk/manifest.h"

#include <system_error>

#include "base/codec.h"
#include "disk/format.h"

namespace ram::disk {
namespace {

constexpr std::string_view kManifestMagic = "ram-man\n";
constexpr uint64_t kManifestBytesMax = 16U << 20U;

Result<Manifest> decode_manifest(Reader in) {
  Manifest manifest;
  manifest.identity = read_preamble(in, kManifestMagic);
  manifest.starts = in.varint();
  manifest.vote = {Term(in.varint()), NodeId(in.u64())};
  manifest.bootstrap = in.bytes();
  if (in.flag()) manifest.given_up = in.bytes();
  manifest.snapshot = in.varint();
  manifest.snapshot_bytes = in.varint();
  uint64_t previous = 0;
  for (uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const Segment segment{in.varint(), in.varint(), in.varint(), in.varint()};
    if (segment.number <= previous || segment.begin > segment.used ||
        segment.used > segment.bytes ||
        (segment.begin | segment.used | segment.bytes) % kSectorBytes != 0) {
      in.fail();
    }
    previous = segment.number;
    manifest.segments.push_back(segment);
  }
  if (!in.finished()) return Status::unavailable("invalid content");
  return manifest;
}

}  // namespace

std::vector<std::string> Manifest::file_names() const {
  std::vector<std::string> names;
  if (snapshot != 0) names.push_back(snapshot_name(snapshot));
  for (const Segment& segment : segments) names.push_back(segment_name(segment.number));
  return names;
}

uint64_t Manifest::file_bytes() const {
  uint64_t total = snapshot_bytes;
  for (const Segment& segment : segments) total += segment.bytes;
  return total;
}

std::string encode_manifest(const Manifest& manifest) {
  std::string bytes;
  Writer out(bytes);
  write_preamble(out, kManifestMagic, manifest.identity);
  out.varint(manifest.starts);
  out.varint(manifest.vote.term.value);
  out.u64(manifest.vote.voted_for.value);
  out.bytes(manifest.bootstrap);
  out.flag(manifest.given_up.has_value());
  if (manifest.given_up) out.bytes(*manifest.given_up);
  out.varint(manifest.snapshot);
  out.varint(manifest.snapshot_bytes);
  out.varint(manifest.segments.size());
  for (const Segment& segment : manifest.segments) {
    for (const uint64_t field : {segment.number, segment.begin, segment.used, segment.bytes}) {
      out.varint(field);
    }
  }
  out.u64(checksum(bytes, {}, 0));
  return bytes;
}

Result<Manifest> read_manifest(FileSystem& files) {
  uint64_t size = 0;
  std::error_code error = files.size(kManifestName, size);
  std::string bytes(size <= kManifestBytesMax ? size : 0, '\0');
  if (!error) error = files.read(kManifestName, 0, bytes);
  files.close(kManifestName);
  if (error == std::errc::permission_denied) {
    return Status::invalid("cannot open " + files.path() + "/manifest: " + error.message());
  }
  if (error) return Status::unavailable(error.message());

  Reader whole(bytes);
  const std::string_view body = whole.raw(bytes.size() - sizeof(uint64_t));
  if (!whole.ok() || whole.u64() != checksum(body, {}, 0)) {
    return Status::unavailable("wrong checksum");
  }
  Reader start(body);
  if (start.raw(kManifestMagic.size()) == kManifestMagic && start.u32() > kFormatVersion) {
    return Status::invalid("the data directory " + files.path() +
                           " was written by a newer version of ram; run that version");
  }
  return decode_manifest(Reader(body));
}

}  // namespace ram::disk
