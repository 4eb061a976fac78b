#include "node/peer/progress_messages.h"

#include "node/peer/member_description.h"
#include "node/peer/wire_fields.h"

namespace ram::node::wire {
namespace {

std::string read_member_name(Reader& in) {
  std::string name = text(in, kNodeNameBytesMax);
  if (!valid_text(name, kNodeNameBytesMax)) in.fail();
  return name;
}

}  // namespace

void write(Writer& out, const ProgressQuery& query) {
  out.varint(query.term.value);
  write(out, query.sent);
}

void write(Writer& out, const ProgressAnswer& answer) {
  out.varint(answer.term.value);
  write(out, answer.echo);
  out.u8(static_cast<uint8_t>(answer.counts));
  out.varint(answer.bytes);
  out.flag(answer.is_unfit_to_lead);
  if (answer.counts == ProgressAnswer::Counts::kPadding) out.raw(std::string(answer.bytes, '\0'));
}

void write(Writer& out, const ImpairmentReport& report) {
  out.varint(report.term.value);
  out.varint(report.impairments.size());
  for (const Impairment& impairment : report.impairments) {
    out.u8(static_cast<uint8_t>(impairment.kind));
    out.u64(impairment.node.value);
    out.bytes(impairment.name);
  }
  out.varint(report.backoffs.size());
  for (const LeaseBackoff& backoff : report.backoffs) {
    out.bytes(backoff.name);
    write(out, backoff.length);
    write(out, backoff.remaining);
  }
}

void write(Writer& out, const RelayLoss& loss) {
  out.u64(loss.destination.value);
}

ProgressAnswer read_progress_answer(Reader& in) {
  const ProgressAnswer answer{Term(in.varint()), read_instant(in),
                              static_cast<ProgressAnswer::Counts>(in.u8()), in.varint(), in.flag()};
  if (answer.counts > ProgressAnswer::Counts::kPadding) in.fail();
  if (answer.counts == ProgressAnswer::Counts::kPadding) in.raw(answer.bytes);
  return answer;
}

ImpairmentReport read_impairment_report(Reader& in) {
  ImpairmentReport report;
  report.term = Term(in.varint());
  for (size_t left = count(in, ImpairmentReport::kItemsMax); left > 0 && in.ok(); --left) {
    const auto kind = static_cast<Impairment::Kind>(in.u8());
    if (kind > Impairment::Kind::kWritesWait) in.fail();
    report.impairments.push_back({kind, NodeId(in.u64()), read_member_name(in)});
  }
  for (size_t left = count(in, ImpairmentReport::kItemsMax); left > 0 && in.ok(); --left) {
    report.backoffs.push_back({read_member_name(in), read_duration(in), read_duration(in)});
  }
  return report;
}

}  // namespace ram::node::wire
