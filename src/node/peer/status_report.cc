#include "node/peer/status_report.h"

#include "base/limits.h"
#include "node/peer/member_description.h"
#include "node/peer/wire_fields.h"

namespace ram::node {
namespace {

void write_member_status(Writer& out, const MemberStatus& member) {
  out.u64(member.id.value);
  out.u8(static_cast<uint8_t>(member.state));
  out.varint(member.lag);
  out.varint(member.lease_ms);
  out.u8(static_cast<uint8_t>(member.lease_reason));
  out.varint(member.delayed_ms);
  out.flag(member.memory_full);
  out.flag(member.server.has_value());
  if (!member.server) return;
  out.bytes(member.server->http);
  out.varint(member.server->commands_per_second);
  out.varint(member.server->clients);
}

// Redis clients read these figures as signed integers.
uint64_t read_figure(Reader& in) {
  return wire::count(in, INT64_MAX);
}

MemberStatus read_member_status(Reader& in) {
  MemberStatus member;
  member.id = NodeId(in.u64());
  member.state = static_cast<MemberState>(in.u8());
  if (member.state > MemberState::kLeaving) in.fail();
  member.lag = read_figure(in);
  member.lease_ms = read_figure(in);
  member.lease_reason = static_cast<NoLease>(in.u8());  // that of a later version is "unknown"
  member.delayed_ms = read_figure(in);
  member.memory_full = in.flag();
  if (!in.flag()) return member;
  ServerStatus& server = member.server.emplace();
  server.http = wire::text(in, kAddressBytesMax);
  if (!valid_text(server.http, kAddressBytesMax)) in.fail();
  server.commands_per_second = read_figure(in);
  server.clients = read_figure(in);
  return member;
}

}  // namespace

void write_status_report(Writer& out, const StatusReport& report) {
  out.u8(static_cast<uint8_t>(report.kind));
  out.varint(report.term.value);
  out.varint(report.members.size());
  for (const MemberStatus& member : report.members) write_member_status(out, member);
}

StatusReport read_status_report(Reader& in) {
  StatusReport report;
  report.kind = static_cast<StatusReport::Kind>(in.u8());
  if (report.kind > StatusReport::Kind::kAnswer) in.fail();
  report.term = Term(in.varint());
  for (size_t left = wire::count(in, kMembersMax); left > 0 && in.ok(); --left) {
    report.members.push_back(read_member_status(in));
  }
  return report;
}

}  // namespace ram::node
