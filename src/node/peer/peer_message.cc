#include "node/peer/peer_message.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/crash_notice.h"
#include "base/fields.h"
#include "base/limits.h"
#include "consensus/message_codec.h"
#include "lease/times.h"
#include "node/peer/member_description.h"
#include "node/snapshots/headway.h"
#include "ram/version.h"

namespace ram::node {
namespace {

constexpr uint8_t kVersionWithIncarnations = kWireVersion | 0x80U;

// Adds the fields that can end a frame. Payloads are shared with the frame, not copied.
class BodyWriter : public FieldWriter {
 public:
  explicit BodyWriter(PieceWriter& frame) : FieldWriter(frame.end()), frame_(frame) {}

  void rest(const SharedBytes& bytes) { frame_.add(bytes); }
  void rest(const Pieces& pieces) {
    for (const SharedBytes& piece : pieces) rest(piece);
  }
  void rest(const consensus::Message& message) { consensus::encode(message, frame_); }
  void padding(uint64_t size) { frame_.end().raw(std::string(size, '\0')); }

 private:
  PieceWriter& frame_;
};

class BodyReader : public FieldReader {
 public:
  // Requires: `in` reads `frame`.
  BodyReader(Reader& in, const SharedBytes& frame) : FieldReader(in), frame_(frame) {}

  void rest(SharedBytes& bytes) { bytes = take_rest(); }
  void rest(Pieces& pieces) { pieces.push_back(take_rest()); }
  void rest(consensus::Message& message) {
    std::optional<consensus::Message> decoded = consensus::decode(take_rest());
    check(decoded.has_value());
    if (decoded) message = std::move(*decoded);
  }
  void padding(uint64_t size) { in_.raw(size); }

 private:
  SharedBytes take_rest() { return frame_.part(in_.raw(in_.rest().size())); }

  const SharedBytes& frame_;
};

// The fields() of frequent messages are flattened, which saves a call for each field.

// ---- parts of messages ----

// Nanoseconds from 0 to kForever.
void fields(FieldWriter io, Duration span) {
  io(static_cast<uint64_t>(std::clamp(span, Duration::zero(), lease::kForever).count()));
}

void fields(FieldReader io, Duration& span) {
  io.number(span, lease::kForever.count());
}

void write_microseconds(Writer& out, Duration span) {
  out.u32(static_cast<uint32_t>(span / std::chrono::microseconds(1)));
}

Duration read_microseconds(Reader& in) {
  return std::chrono::microseconds(in.u32());
}

void printable_field(auto io, auto& text, size_t bytes_max) {
  io.text(text, bytes_max);
  io.check(valid_text(text, bytes_max));
}

void description_field(auto io, auto& description) {
  io.text(description, kDescriptionBytesMax);
  io.check(decode_description(description).has_value());
}

void addresses_field(auto io, auto& addresses, size_t count_max) {
  io.list(addresses, count_max, [&](auto& address) { io.text(address, kAddressBytesMax); });
}

void fields(auto io, Is<consensus::Configuration> auto& m) {
  io.list(m.servers, kMembersMax, [&](auto& server) {
    io(server.id);
    io.choice(server.role, consensus::Role::kVoter);
    description_field(io, server.description);
    io.check(server.id && m.find(server.id) == &server);
  });
}

void fields(auto /*io*/, std::monostate /*no_news*/) {}

[[gnu::flatten]] void fields(auto io, Is<LeaderNews> auto& m) {
  io(m.sent, m.round, m.stable);
  constexpr uint8_t kHasGrant = 1;
  constexpr uint8_t kHasFloor = 2;
  auto parts = static_cast<uint8_t>((m.grant ? kHasGrant : 0) | (m.floor ? kHasFloor : 0));
  io(parts);
  io.check(parts <= (kHasGrant | kHasFloor));
  if ((parts & kHasFloor) != 0) {
    io(m.floor);
    io.check(static_cast<bool>(m.floor));
  }
  if ((parts & kHasGrant) == 0) return;
  if constexpr (std::is_base_of_v<FieldReader, decltype(io)>) m.grant.emplace();
  io(m.grant->member_time);
  fields(io, m.grant->length);
  io(m.grant->epoch);
}

[[gnu::flatten]] void fields(auto io, Is<MemberNews> auto& m) {
  io(m.lease.echo, m.round, m.lease.time, m.lease.verified, m.lease.epoch, m.lease.wants_lease);
}

void fields(auto io, Is<VoteNews> auto& m) {
  fields(io, m.quiet);
}

void fields(auto io, Is<channels::Topic> auto& m) {
  io.choice(m.kind, ChannelKind::kSharded);
  io.text(m.name, kKeyBytesMax);
}

void write_counts(Writer& out, const channels::Counts& counts) {
  out.varint(counts.size());
  for (const auto& [topic, subscribers] : counts) {
    fields(FieldWriter(out), topic);
    out.varint(subscribers);
  }
}

channels::Counts read_counts(Reader& in) {
  channels::Counts counts;
  for (uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    channels::Topic topic;
    fields(FieldReader(in), topic);
    counts.insert_or_assign(std::move(topic), in.varint());
  }
  return counts;
}

void fields(auto io, Is<channels::CountPosition> auto& m) {
  io(m.change);
  if (io.has(m.next)) fields(io, *m.next);
}

void fields(auto io, Is<MemberStatus> auto& m) {
  constexpr uint64_t kFigureMax = INT64_MAX;  // Redis clients read signed integers
  io(m.id);
  io.choice(m.state, MemberState::kLeaving);
  io.number(m.lag, kFigureMax);
  io.number(m.lease_ms, kFigureMax);
  io.choice(m.lease_reason, NoLease{UINT8_MAX});  // a later version's is shown as "unknown"
  io.number(m.delayed_ms, kFigureMax);
  io(m.memory_full);
  if (!io.has(m.server)) return;
  printable_field(io, m.server->http, kAddressBytesMax);
  io.number(m.server->commands_per_second, kFigureMax);
  io.number(m.server->clients, kFigureMax);
}

// ---- bodies, in the order of their kinds ----

void fields(auto io, Is<RaftMessage> auto& m) {
  io.one_of(m.news, 0, [io](auto& news) { fields(io, news); });
  io.rest(m.message);
}

[[gnu::flatten]] void fields(auto io, Is<Ping> auto& m) {
  io(m.term, m.answer);
  fields(io, m.news);
}

[[gnu::flatten]] void fields(auto io, Is<Pong> auto& m) {
  io(m.term);
  fields(io, m.news);
}

void fields(auto io, Is<RecordForward> auto& m) {
  io.rest(m.record);
}

[[gnu::flatten]] void fields(auto io, Is<FenceRequest> auto& m) {
  io(m.nonce, m.quorum);
}

[[gnu::flatten]] void fields(auto io, Is<FenceAnswer> auto& m) {
  io(m.nonce, m.index);
}

void fields(auto io, Is<Standing> auto& m) {
  io(m.question, m.answer);
  io.choice(m.phase, Phase::kMember);
  description_field(io, m.description);
  addresses_field(io, m.list, kJoinListMax);
  io.number(m.expect, kMembersMax);
  io.text(m.leader, kAddressBytesMax);
}

void fields(auto io, Is<FoundingNote> auto& m) {
  io.choice(m.phase, Phase::kMember);
  io(m.proposal.cluster);
  io.text(m.proposal.parameters, kParametersBytesMax);
  fields(io, m.proposal.members);
  io.list(m.accepted, kMembersMax, io);
}

void fields(auto io, Is<JoinRequest> auto& m) {
  description_field(io, m.description);
  io(m.have, m.fetching);
}

void fields(auto io, Is<JoinAnswer> auto& m) {
  io.choice(m.kind, JoinAnswer::Kind::kRefused);
  io.text(m.address, kAddressBytesMax);
  io.text(m.reason, kReasonBytesMax);
  io(m.at_least);
}

void fields(auto io, Is<StateRequest> auto& m) {
  io(m.transfer, m.from, m.at_least, m.again);
}

void fields(auto io, Is<StatePiece> auto& m) {
  io(m.transfer, m.number);
  if (m.number == 0) {
    io(m.origin.index, m.origin.term, m.origin.applied, m.origin.configuration_index);
    fields(io, m.origin.configuration);
  }
  io.rest(m.bytes);
}

void fields(auto io, Is<StateRefusal> auto& m) {
  io(m.transfer);
  io.text(m.reason, kReasonBytesMax);
}

void fields(auto io, Is<CopiesRequest> auto& m) {
  io(m.index);
}

void fields(auto io, Is<CopiesAnswer> auto& m) {
  io(m.index, m.count);
}

void fields(auto io, Is<MembershipQuery> auto& m) {
  io(m.known);
  io.choice(m.leaving, Leaving::kNow);
}

void fields(auto io, Is<Removed> auto& m) {
  io(m.index);
}

void fields(auto io, Is<AdminRequest> auto& m) {
  io(m.nonce);
  io.choice(m.kind, AdminKind::kLeave);
  io(m.target);
}

void fields(auto io, Is<AdminRefusal> auto& m) {
  io(m.nonce);
  io.text(m.reason, kReasonBytesMax);
}

void fields(auto io, Is<Relay> auto& m) {
  io.rest(m.frame);
}

void fields(auto io, Is<RecoveryQuestion> auto& m) {
  io(m.nonce);
}

void fields(auto io, Is<RecoveryAnswer> auto& m) {
  io(m.nonce, m.quorum, m.recovered, m.recovering, m.last_term, m.last);
}

void fields(auto io, Is<Refounded> auto& m) {
  io(m.ancestor);
}

void fields(auto io, Is<TransferReport> auto& m) {
  io(m.transfer, m.receiver, m.index);
  io.number(m.done, Headway::kParts);
  io.number(m.room, Headway::kParts);
  io.number(m.on_way, kFrameBytesMax);
}

void fields(auto io, Is<Pace> auto& m) {
  io(m.term, m.records, m.keep);
}

void fields(auto io, Is<StateComing> auto& m) {
  io(m.transfer);
}

void fields(auto io, Is<ClusterTime> auto& m) {
  io(m.term);
  io.fixed(m.time);
}

void fields(auto io, Is<StableOnceTold> auto& m) {
  io(m.term, m.stable);
}

void fields(auto io, Is<SurvivorReport> auto& m) {
  fields(io, m.answer);
  io.text(m.name, kNodeNameBytesMax);
  io(m.leaving, m.delegation);
  addresses_field(io, m.addresses, kSurvivorsMax);
}

void fields(auto io, Is<RecoveryRequest> auto& m) {
  io(m.nonce, m.others_are_dead);
}

void fields(auto io, Is<RecoveryResult> auto& m) {
  io(m.nonce, m.ok);
  io.text(m.text, RecoveryResult::kTextBytesMax);
}

void fields(auto io, Is<StatusReport> auto& m) {
  io.choice(m.kind, StatusReport::Kind::kAnswer);
  io(m.term);
  io.list(m.members, kMembersMax, [&](auto& member) { fields(io, member); });
}

void fields(auto io, Is<ReservationRequest> auto& m) {
  io(m.id);
  fields(io, m.length);
}

void fields(auto io, Is<ReservationGrant> auto& m) {
  io(m.id, m.index);
}

void fields(auto io, Is<ReservationRelease> auto& m) {
  io(m.id, m.last);
}

void fields(auto io, Is<ReservationRenewal> auto& m) {
  io(m.id);
}

void fields(auto io, Is<DescriptionRequest> auto& m) {
  description_field(io, m.description);
  io(m.term, m.last);
}

void fields(auto io, Is<CrashNotice> auto& m) {
  io.text(m.token, kCrashTokenBytes);
}

void fields(auto io, Is<SlowLink> auto& m) {
  io(m.member);
  io.custom(m.round_trip, write_microseconds, read_microseconds);
}

void fields(auto io, Is<ProgressQuery> auto& m) {
  io(m.term, m.sent);
}

void fields(auto io, Is<ProgressAnswer> auto& m) {
  io(m.term, m.echo);
  io.choice(m.counts, ProgressAnswer::Counts::kPadding);
  io(m.bytes, m.is_unfit_to_lead);
  if (m.counts == ProgressAnswer::Counts::kPadding) io.padding(m.bytes);
}

void fields(auto io, Is<ImpairmentReport> auto& m) {
  io(m.term);
  io.list(m.impairments, ImpairmentReport::kItemsMax, [&](auto& impairment) {
    io.choice(impairment.kind, Impairment::Kind::kWritesWait);
    io(impairment.node);
    printable_field(io, impairment.name, kNodeNameBytesMax);
  });
  io.list(m.backoffs, ImpairmentReport::kItemsMax, [&](auto& backoff) {
    printable_field(io, backoff.name, kNodeNameBytesMax);
    fields(io, backoff.length);
    fields(io, backoff.remaining);
  });
}

void fields(auto io, Is<RelayLoss> auto& m) {
  io(m.destination);
}

void fields(auto io, Is<KeyTouches> auto& m) {
  io.list(m.touches, store::KeyUsage::kQueuedMax, [&](auto& touch) { io(touch.id, touch.count); });
}

void fields(auto io, Is<IncarnationRefused> auto& m) {
  io.choice(m.reason, IncarnationRefused::Reason::kOutdated);
}

void fields(auto io, Is<MemberAddresses> auto& m) {
  addresses_field(io, m.addresses, kMembersMax);
}

void fields(auto io, Is<SyncQuery> auto& m) {
  io(m.index, m.term);
}

void fields(auto io, Is<DiskReport> auto& m) {
  io(m.synced);
  io.choice(m.state, DiskReport::State::kNearlyBlocked);
}

void fields(auto io, Is<ShardHint> auto& m) {
  io(m.deployment, m.is_reply);
  io.custom(m.sender, encode_shard_row, decode_shard_row);
  io.custom(m.map, encode_shard_map, decode_shard_map);
}

void fields(auto io, Is<SplitQuestion> auto& m) {
  io(m.deployment);
  io.text(m.parent, kShardNameBytesMax);
  io.custom(m.child, encode_shard_row, decode_shard_row);
  io(m.revision, m.is_ready);
}

void fields(auto io, Is<SplitAnswer> auto& m) {
  io(m.split_id, m.revision, m.is_granted);
}

void fields(auto io, Is<ShardProbe> auto& m) {
  io.text(m.name, kShardNameBytesMax);
}

void fields(auto io, Is<ShardProbeAnswer> auto& m) {
  io.text(m.name, kShardNameBytesMax);
  io(m.has_started);
}

void fields(auto io, Is<ShardPublish> auto& m) {
  io(m.deployment, m.number);
  io.text(m.channel, kKeyBytesMax);
  io.text(m.message, kValueBytesMax);
}

void fields(auto /*io*/, Is<StableDemand> auto& /*m*/) {}

void fields(auto io, Is<ResourceReport> auto& m) {
  io.list(m.members, kMembersMax, [&](auto& one) {
    io(one.member);
    io.number(one.resident_bytes, INT64_MAX);
    io.number(one.cpu_percent, INT64_MAX);
    io.number(one.disk_bytes, INT64_MAX);
    io.number(one.disk_free_bytes, INT64_MAX);
  });
}

void fields(auto io, Is<ShardCallMessage> auto& m) {
  io.custom(m.call, encode_shard_call, decode_shard_call);
  if (io.has(m.digest)) io.fixed(*m.digest);
  io(m.term);
  io.choice(m.health, Health::kDown);
  io.text(m.health_reason, kShardHealthReasonBytesMax);
  io.list(m.nodes, kMembersMax, [&](auto& node) {
    io(node.name, node.client, node.http, node.version);
    io.choice(node.state, MemberState::kLeaving);
    io(node.leader);
  });
}

void fields(auto io, Is<SubscriberUpdate> auto& m) {
  io(m.question);
  if (!io.has(m.update)) return;
  fields(io, m.update->from);
  fields(io, m.update->to);
  io(m.update->begins_transfer);
  io.custom(m.update->counts, write_counts, read_counts);
}

void fields(auto io, Is<SubscriberAck> auto& m) {
  io(m.question);
  fields(io, m.position);
}

void fields(auto io, Is<DataDropped> auto& m) {
  io(m.term);
}

void fields(auto io, Is<MayGo> auto& m) {
  io(m.as_member);
}

void fields(auto io, Is<OwnOptions> auto& m) {
  io.choice(m.when_full, WhenFull::kVolatileLfu);
  io(m.count_downtime, m.keep_voters);
}

void fields(auto io, Is<OptionsNote> auto& m) {
  printable_field(io, m.text, kReasonBytesMax);
}

void fields(auto io, Is<IdleNote> auto& m) {
  io(m.wanted);
}

template <uint8_t kNumber>
void fields(auto io, const Retired<kNumber>& /*m*/) {
  io.check(false);
}

// ---- the frame ----

template <class... Messages>
constexpr bool kinds_count_from_one(const std::variant<Messages...>* /*tag*/) {
  int position = 0;
  return ((Messages::kKind == ++position) && ...);
}
static_assert(kinds_count_from_one(static_cast<PeerMessage*>(nullptr)),
              "each kKind must be the position of its message in PeerMessage");

[[gnu::flatten]] void frame_fields(auto io, Is<Heading> auto& heading,
                                   Is<PeerMessage> auto& message) {
  const bool has_incarnations = heading.source_incarnation || heading.destination_incarnation;
  uint8_t version = has_incarnations ? kVersionWithIncarnations : kWireVersion;
  io(version, heading.cluster, heading.source, heading.destination);
  if (version == kVersionWithIncarnations) {
    io(heading.source_incarnation, heading.source_starts, heading.destination_incarnation);
    io.check(heading.source_incarnation || heading.destination_incarnation);
    io.check(!heading.source_incarnation == (heading.source_starts == 0));
  } else {
    io.check(version == kWireVersion);
  }
  io.one_of(message, 1, [io](auto& m) { fields(io, m); });
}

}  // namespace

Lane lane_of(const PeerMessage& message) {
  if (std::holds_alternative<StatePiece>(message) ||
      std::holds_alternative<StateRefusal>(message)) {
    return Lane::kBulk;
  }
  if (std::holds_alternative<RecordForward>(message) ||
      std::holds_alternative<KeyTouches>(message) ||
      std::holds_alternative<ShardPublish>(message)) {
    return Lane::kLog;
  }
  if (const auto* answer = std::get_if<ProgressAnswer>(&message)) {
    return answer->counts == ProgressAnswer::Counts::kPadding ? Lane::kBulk : Lane::kControl;
  }
  if (const auto* relay = std::get_if<Relay>(&message)) {
    return bytes_of(relay->frame) > kBytesBeforeHeartbeatMax / 4 ? Lane::kLog : Lane::kControl;
  }
  const auto* raft = std::get_if<RaftMessage>(&message);
  const auto* append =
      raft == nullptr ? nullptr : std::get_if<consensus::AppendEntries>(&raft->message);
  return append != nullptr && !append->entries.empty() ? Lane::kLog : Lane::kControl;
}

size_t bytes_of(const Pieces& frame) {
  size_t bytes = 0;
  for (const SharedBytes& piece : frame) bytes += piece.size();
  return bytes;
}

Pieces encode_frame(const Heading& heading, const PeerMessage& message) {
  PieceWriter frame;
  frame_fields(BodyWriter(frame), heading, message);
  return std::move(frame).finish();
}

std::optional<Frame> decode_frame(const SharedBytes& bytes) {
  Reader in(bytes.view());
  std::optional<Frame> frame(std::in_place);
  frame_fields(BodyReader(in, bytes), frame->heading, frame->message);
  if (!in.finished()) frame.reset();
  return frame;
}

std::string encode_founding_note(const FoundingNote& note) {
  std::string bytes;
  fields(FieldWriter(Writer(bytes)), note);
  return bytes;
}

std::optional<FoundingNote> decode_founding_note(std::string_view bytes) {
  Reader in(bytes);
  FoundingNote note;
  fields(FieldReader(in), note);
  if (!in.finished()) return std::nullopt;
  return note;
}

}  // namespace ram::node
