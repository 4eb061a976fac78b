#include "node/persistence/stored_values.h"

#include <cstdint>
#include <utility>
#include <variant>

#include "base/codec.h"
#include "consensus/message_codec.h"
#include "node/peer/membership_codec.h"
#include "node/peer/wire_fields.h"

namespace ram::node {

std::string encode_stored(const SnapshotHead& head) {
  std::string bytes;
  Writer out(bytes);
  consensus::encode(head.token, out);
  out.varint(head.applied_term.value);
  return bytes;
}

std::optional<SnapshotHead> decode_snapshot_head(std::string_view bytes) {
  Reader in(bytes);
  SnapshotHead head{consensus::decode_token(in), Term(in.varint())};
  if (!in.finished()) return std::nullopt;
  return head;
}

std::string encode_stored(const FoundingNote& step) {
  std::string bytes;
  Writer out(bytes);
  wire::write(out, step);
  return bytes;
}

std::optional<FoundingNote> decode_bootstrap_step(std::string_view bytes) {
  constexpr uint8_t kFoundingNoteKind = 8;
  Reader in(bytes);
  std::optional<PeerMessage> message = wire::read_membership(kFoundingNoteKind, in);
  if (!message || !in.finished()) return std::nullopt;
  return std::get<FoundingNote>(*std::move(message));
}

std::string encode_stored(const Former& heir) {
  std::string bytes;
  Writer out(bytes);
  wire::write(out, heir.cluster);
  out.varint(heir.members.size());
  for (const std::string& address : heir.members) out.bytes(address);
  return bytes;
}

std::optional<Former> decode_heir(std::string_view bytes) {
  Reader in(bytes);
  Former heir{wire::read_cluster(in), {}};
  for (size_t left = wire::count(in, bytes.size()); left > 0 && in.ok(); --left) {
    heir.members.push_back(wire::text(in, kAddressBytesMax));
  }
  if (!in.finished()) return std::nullopt;
  return heir;
}

}  // namespace ram::node
