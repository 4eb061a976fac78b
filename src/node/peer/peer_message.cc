#include "node/peer/peer_message.h"

#include "base/codec.h"
#include "base/crash_notice.h"
#include "base/limits.h"
#include "consensus/message_codec.h"
#include "node/peer/membership_codec.h"
#include "node/peer/wire_fields.h"
#include "node/snapshots/headway.h"
#include "ram/version.h"

namespace ram::node {
namespace {

using wire::count;
using wire::read_cluster;
using wire::read_configuration;
using wire::read_duration;
using wire::read_instant;
using wire::read_membership;
using wire::text;
using wire::write;

constexpr uint8_t kVersionWithIncarnations = kWireVersion | 0x80U;

template <class... Handlers>
struct Overloaded : Handlers... {
  using Handlers::operator()...;
};
template <class... Handlers>
Overloaded(Handlers...) -> Overloaded<Handlers...>;  // clang needs it before version 17

[[gnu::flatten]] void write(Writer& out, const LeaderNews& news) {
  write(out, news.sent);
  out.varint(news.round.value);
  out.varint(news.stable.value);
  out.flag(news.grant.has_value());
  if (!news.grant) return;
  write(out, news.grant->member_time);
  write(out, news.grant->length);
  out.varint(news.grant->epoch.value);
}
LeaderNews read_leader_news(Reader& in) {
  LeaderNews news;
  news.sent = read_instant(in);
  news.round = Round(in.varint());
  news.stable = LogIndex(in.varint());
  if (!in.flag()) return news;
  lease::Grant& grant = news.grant.emplace();
  grant.member_time = read_instant(in);
  grant.length = read_duration(in);
  grant.epoch = lease::Epoch(in.varint());
  return news;
}

[[gnu::flatten]] void write(Writer& out, const MemberNews& news) {
  write(out, news.lease.echo);
  out.varint(news.round.value);
  write(out, news.lease.time);
  out.varint(news.lease.verified.value);
  out.varint(news.lease.epoch.value);
  out.flag(news.lease.wants_lease);
}
MemberNews read_member_news(Reader& in) {
  MemberNews news;
  news.lease.echo = read_instant(in);
  news.round = Round(in.varint());
  news.lease.time = read_instant(in);
  news.lease.verified = LogIndex(in.varint());
  news.lease.epoch = lease::Epoch(in.varint());
  news.lease.wants_lease = in.flag();
  return news;
}

void write(Writer& out, const channels::SubscriberCount::News& news) {
  out.varint(news.after);
  out.varint(news.up_to);
  out.varint(news.last);
  out.varint(news.buckets.size());
  for (const auto& [bucket, names] : news.buckets) {
    out.varint(bucket);
    out.varint(names.size());
    for (const auto& [topic, subscribers] : names) {
      out.u8(static_cast<uint8_t>(topic.kind));
      out.bytes(topic.name);
      out.varint(subscribers);
    }
  }
}
Subscribers read_subscribers(Reader& in) {
  using channels::SubscriberCount;
  SubscriberCount::News news{.after = in.varint(), .up_to = in.varint(), .last = in.varint()};
  for (size_t buckets = count(in, SubscriberCount::kBuckets); buckets > 0 && in.ok(); --buckets) {
    auto& [bucket, names] = news.buckets.emplace_back();
    bucket = static_cast<uint32_t>(count(in, SubscriberCount::kBuckets - 1));
    for (uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      const uint8_t kind = in.u8();
      if (kind > static_cast<uint8_t>(ChannelKind::kSharded)) in.fail();
      channels::Topic topic{static_cast<ChannelKind>(kind), text(in, kKeyBytesMax)};
      names.insert_or_assign(std::move(topic), in.varint());
    }
  }
  return {std::move(news)};
}

void write(Writer& out, const KeyTouches& message) {
  out.varint(message.touches.size());
  for (const store::KeyUsage::Touch& touch : message.touches) {
    out.u32(touch.id);
    out.u8(touch.count);
  }
}
KeyTouches read_key_touches(Reader& in) {
  KeyTouches message;
  for (size_t left = count(in, store::KeyUsage::kQueuedMax); left > 0 && in.ok(); --left) {
    message.touches.push_back({in.u32(), in.u8()});
  }
  return message;
}

IncarnationRefused read_incarnation_refused(Reader& in) {
  const uint8_t reason = in.u8();
  if (reason > static_cast<uint8_t>(IncarnationRefused::Reason::kOutdated)) in.fail();
  return {static_cast<IncarnationRefused::Reason>(reason)};
}

MemberAddresses read_member_addresses(Reader& in) {
  MemberAddresses message;
  for (size_t left = count(in, kMembersMax); left > 0 && in.ok(); --left) {
    message.addresses.push_back(text(in, kAddressBytesMax));
  }
  return message;
}

void read_incarnations(Reader& in, Heading& heading) {
  heading.source_incarnation = NodeId(in.u64());
  heading.source_starts = in.varint();
  heading.destination_incarnation = NodeId(in.u64());
  if (!heading.source_incarnation != (heading.source_starts == 0)) in.fail();
  if (!heading.source_incarnation && !heading.destination_incarnation) in.fail();
}

void write_body(PieceWriter& frame, const PeerMessage& message) {
  Writer out = frame.end();
  std::visit(Overloaded{
                 [&](const RaftMessage& m) {
                   out.u8(static_cast<uint8_t>(m.news.index()));
                   std::visit(Overloaded{
                                  [](std::monostate) {},
                                  [&](const LeaderNews& news) { write(out, news); },
                                  [&](const MemberNews& news) { write(out, news); },
                                  [&](const VoteNews& news) { write(out, news.quiet); },
                              },
                              m.news);
                   consensus::encode(m.message, frame);
                 },
                 [&](const Ping& m) {
                   out.varint(m.term.value);
                   out.flag(m.answer);
                   write(out, m.news);
                 },
                 [&](const Pong& m) {
                   out.varint(m.term.value);
                   write(out, m.news);
                 },
                 [&](const RecordForward& m) { frame.add(m.record); },
                 [&](const FenceRequest& m) {
                   out.varint(m.nonce.value);
                   out.flag(m.quorum);
                 },
                 [&](const FenceAnswer& m) {
                   out.varint(m.nonce.value);
                   out.varint(m.index.value);
                 },
                 [&](const StateRequest& m) {
                   out.varint(m.transfer.value);
                   out.varint(m.from);
                   out.varint(m.at_least.value);
                   out.flag(m.again);
                 },
                 [&](const StatePiece& m) {
                   out.varint(m.transfer.value);
                   out.varint(m.number);
                   if (m.number == 0) {
                     out.varint(m.origin.index.value);
                     out.varint(m.origin.term.value);
                     out.varint(m.origin.applied.value);
                     out.varint(m.origin.configuration_index.value);
                     write(out, m.origin.configuration);
                   }
                   frame.add(m.bytes);
                 },
                 [&](const StateRefusal& m) {
                   out.varint(m.transfer.value);
                   out.bytes(m.reason);
                 },
                 [&](const CopiesRequest& m) { out.varint(m.index.value); },
                 [&](const CopiesAnswer& m) {
                   out.varint(m.index.value);
                   out.varint(m.count);
                 },
                 [&](const Relay& m) {
                   for (const SharedBytes& piece : m.frame) frame.add(piece);
                 },
                 [&](const TransferReport& m) {
                   out.varint(m.transfer.value);
                   out.u64(m.receiver.value);
                   out.varint(m.index.value);
                   out.varint(m.done);
                   out.varint(m.room);
                   out.varint(m.on_way);
                 },
                 [&](const Pace& m) {
                   out.varint(m.term.value);
                   out.varint(m.records);
                   out.varint(m.keep.value);
                 },
                 [&](const StateComing& m) { out.varint(m.transfer.value); },
                 [&](const ClusterTime& m) {
                   out.varint(m.term.value);
                   out.i64(static_cast<int64_t>(m.time));
                 },
                 [&](const OwnOrder& m) { out.varint(m.term.value); },
                 [&](const StableOnceTold& m) {
                   out.varint(m.term.value);
                   out.varint(m.stable.value);
                 },
                 [&](const KeyTouches& m) { write(out, m); },
                 [&](const Subscribers& m) { write(out, m.news); },
                 [&](const SubscribersQuestion& m) { out.varint(m.after); },
                 [&](const Deferral& m) {
                   out.varint(m.last_term.value);
                   out.varint(m.last.value);
                 },
                 [&](const StatusReport& m) { write_status_report(out, m); },
                 [&](const ReservationRequest& m) {
                   out.varint(m.id.value);
                   write(out, m.length);
                 },
                 [&](const ReservationGrant& m) {
                   out.varint(m.id.value);
                   out.varint(m.index.value);
                 },
                 [&](const ReservationRenewal& m) { out.varint(m.id.value); },
                 [&](const SlowLink& m) {
                   out.u64(m.member.value);
                   out.u32(static_cast<uint32_t>(m.round_trip / std::chrono::microseconds(1)));
                 },
                 [&](const ReservationRelease& m) {
                   out.varint(m.id.value);
                   out.varint(m.last.value);
                 },
                 [&](const DescriptionRequest& m) {
                   out.bytes(m.description);
                   out.varint(m.term.value);
                   out.varint(m.last.value);
                 },
                 [&](const IncarnationRefused& m) { out.u8(static_cast<uint8_t>(m.reason)); },
                 [&](const MemberAddresses& m) {
                   out.varint(m.addresses.size());
                   for (const std::string& address : m.addresses) out.bytes(address);
                 },
                 [&](const SyncQuery& m) {
                   out.varint(m.index.value);
                   out.varint(m.term.value);
                 },
                 [&](const DiskReport& m) {
                   out.varint(m.synced.value);
                   out.u8(m.is_full ? 1 : 0);
                 },
                 [&](const CrashNotice& m) { out.bytes(m.token); },
                 [](const StableDemand&) {},
                 [&](const auto& membership) { write(out, membership); },
             },
             message);
}

// What is left of `bytes`, sharing its block.
SharedBytes take_rest(Reader& in, const SharedBytes& bytes) {
  const size_t size = in.rest().size();
  in.raw(size);
  return in.ok() ? bytes.part(bytes.size() - size, size) : SharedBytes();
}

std::optional<PeerMessage> read_raft(Reader& in, const SharedBytes& bytes) {
  RaftMessage m;
  switch (in.u8()) {
    case 0:
      break;
    case 1:
      m.news = read_leader_news(in);
      break;
    case 2:
      m.news = read_member_news(in);
      break;
    case 3:
      m.news = VoteNews{read_duration(in)};
      break;
    default:
      in.fail();
  }
  std::optional<consensus::Message> message = consensus::decode(take_rest(in, bytes));
  if (!message) return std::nullopt;
  m.message = std::move(*message);
  return m;
}

StatePiece read_state_piece(Reader& in, const SharedBytes& bytes) {
  StatePiece m;
  m.transfer = Nonce(in.varint());
  m.number = in.varint();
  if (m.number == 0) {
    m.origin.index = LogIndex(in.varint());
    m.origin.term = Term(in.varint());
    m.origin.applied = LogIndex(in.varint());
    m.origin.configuration_index = LogIndex(in.varint());
    m.origin.configuration = read_configuration(in);
  }
  m.bytes = take_rest(in, bytes);
  return m;
}

std::optional<PeerMessage> read_body(uint8_t kind, Reader& in, const SharedBytes& bytes) {
  switch (kind) {
    case 1:
      return read_raft(in, bytes);
    case 2:
      return Ping{Term(in.varint()), in.flag(), read_leader_news(in)};
    case 3:
      return Pong{Term(in.varint()), read_member_news(in)};
    case 4:
      return RecordForward{take_rest(in, bytes)};
    case 5:
      return FenceRequest{Nonce(in.varint()), in.flag()};
    case 6:
      return FenceAnswer{Nonce(in.varint()), LogIndex(in.varint())};
    case 11: {
      StateRequest m;
      m.transfer = Nonce(in.varint());
      m.from = in.varint();
      m.at_least = LogIndex(in.varint());
      m.again = in.flag();
      return m;
    }
    case 12:
      return read_state_piece(in, bytes);
    case 13:
      return StateRefusal{Nonce(in.varint()), text(in, kReasonBytesMax)};
    case 14:
      return CopiesRequest{LogIndex(in.varint())};
    case 15:
      return CopiesAnswer{LogIndex(in.varint()), in.varint()};
    case 20:
      return Relay{{take_rest(in, bytes)}};
    case 24: {
      TransferReport m;
      m.transfer = Nonce(in.varint());
      m.receiver = NodeId(in.u64());
      m.index = LogIndex(in.varint());
      m.done = count(in, Headway::kParts);
      m.room = count(in, Headway::kParts);
      m.on_way = count(in, kFrameBytesMax);
      return m;
    }
    case 25:
      return Pace{Term(in.varint()), in.varint(), LogIndex(in.varint())};
    case 26:
      return StateComing{Nonce(in.varint())};
    case 27:
      return ClusterTime{Term(in.varint()), ElapsedMs(in.i64())};
    case 28:
      return OwnOrder{Term(in.varint())};
    case 29:
      return StableOnceTold{Term(in.varint()), LogIndex(in.varint())};
    case 30:
      return read_subscribers(in);
    case 31:
      return SubscribersQuestion{in.varint()};
    case 32:
      return Deferral{Term(in.varint()), LogIndex(in.varint())};
    case 36:
      return read_status_report(in);
    case 37:
      return ReservationRequest{Nonce(in.varint()), read_duration(in)};
    case 38:
      return ReservationGrant{Nonce(in.varint()), LogIndex(in.varint())};
    case 39:
      return ReservationRelease{Nonce(in.varint()), Sequence(in.varint())};
    case 40:
      return ReservationRenewal{Nonce(in.varint())};
    case 41:
      return DescriptionRequest{wire::description(in), Term(in.varint()), LogIndex(in.varint())};
    case 42:
      return CrashNotice{text(in, kCrashTokenBytes)};
    case 43:
      return SlowLink{NodeId(in.u64()), std::chrono::microseconds(in.u32())};
    case 44:
      return ProgressQuery{Term(in.varint()), read_instant(in)};
    case 45:
      return wire::read_progress_answer(in);
    case 46:
      return wire::read_impairment_report(in);
    case 47:
      return RelayLoss{NodeId(in.u64())};
    case 48:
      return read_key_touches(in);
    case 49:
      return read_incarnation_refused(in);
    case 50:
      return read_member_addresses(in);
    case 51:
      return SyncQuery{LogIndex(in.varint()), Term(in.varint())};
    case 52:
      return DiskReport{LogIndex(in.varint()), in.flag()};
    case 53:
      return ShardHint{read_cluster(in), in.flag(), decode_shard_row(in), decode_shard_map(in)};
    case 54:
      return SplitQuestion{read_cluster(in), text(in, kShardNameBytesMax), decode_shard_row(in),
                           Revision(in.varint()), in.flag()};
    case 55:
      return SplitAnswer{read_cluster(in), Revision(in.varint()), in.flag()};
    case 56:
      return ShardProbe{text(in, kShardNameBytesMax)};
    case 57:
      return ShardProbeAnswer{text(in, kShardNameBytesMax), in.flag()};
    case 58:
      return ShardPublish{read_cluster(in), in.varint(), text(in, kKeyBytesMax),
                          text(in, kValueBytesMax)};
    case 59:
      return StableDemand{};
    default:
      return read_membership(kind, in);
  }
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
  Writer out = frame.end();
  const bool has_incarnations = heading.source_incarnation || heading.destination_incarnation;
  out.u8(has_incarnations ? kVersionWithIncarnations : kWireVersion);
  write(out, heading.cluster);
  out.u64(heading.source.value);
  out.u64(heading.destination.value);
  if (has_incarnations) {
    out.u64(heading.source_incarnation.value);
    out.varint(heading.source_starts);
    out.u64(heading.destination_incarnation.value);
  }
  out.u8(static_cast<uint8_t>(message.index() + 1));
  write_body(frame, message);
  return std::move(frame).finish();
}

std::optional<Frame> decode_frame(const SharedBytes& bytes) {
  Reader in(bytes.view());
  const uint8_t version = in.u8();
  if (version != kWireVersion && version != kVersionWithIncarnations) return std::nullopt;
  Heading heading;
  heading.cluster = read_cluster(in);
  heading.source = NodeId(in.u64());
  heading.destination = NodeId(in.u64());
  if (version == kVersionWithIncarnations) read_incarnations(in, heading);
  const uint8_t kind = in.u8();
  if (!in.ok()) return std::nullopt;
  std::optional<PeerMessage> message = read_body(kind, in, bytes);
  if (!message || !in.finished()) return std::nullopt;
  return Frame{heading, std::move(*message)};
}

}  // namespace ram::node
