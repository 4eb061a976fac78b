#include "node/peer/shard_messages.h"

#include "node/peer/wire_fields.h"

namespace ram::node::wire {

void write(Writer& out, const ShardHint& hint) {
  write(out, hint.deployment);
  out.flag(hint.is_reply);
  encode_shard_row(out, hint.sender);
  encode_shard_map(out, hint.map);
}

void write(Writer& out, const SplitQuestion& question) {
  write(out, question.deployment);
  out.bytes(question.parent);
  encode_shard_row(out, question.child);
  out.varint(question.revision.value);
  out.flag(question.is_ready);
}

void write(Writer& out, const SplitAnswer& answer) {
  write(out, answer.split_id);
  out.varint(answer.revision.value);
  out.flag(answer.is_granted);
}

void write(Writer& out, const ShardProbe& probe) {
  out.bytes(probe.name);
}

void write(Writer& out, const ShardProbeAnswer& answer) {
  out.bytes(answer.name);
  out.flag(answer.has_started);
}

void write(Writer& out, const ShardPublish& publish) {
  write(out, publish.deployment);
  out.varint(publish.number);
  out.bytes(publish.channel);
  out.bytes(publish.message);
}

}  // namespace ram::node::wire
