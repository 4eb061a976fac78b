#include "resp/protocol/shard_messages.h"

#include <cstdint>
#include <utility>

#include "base/codec.h"

namespace ram::resp {
namespace {

constexpr uint8_t kShardMessageVersion = 1;

void write_shard_head(Writer& writer, ClusterId cluster, const SetShard& rows) {
  writer.u8(kShardMessageVersion);
  writer.u64(cluster.high);
  writer.u64(cluster.low);
  encode_shard_change(writer, rows);
}

SetShard read_shard_head(Reader& reader, ClusterId& cluster) {
  if (reader.u8() != kShardMessageVersion) reader.fail();
  cluster = {reader.u64(), reader.u64()};
  return decode_shard_change(reader);
}

}  // namespace

std::string encode_shard_report(const ShardReport& report) {
  std::string bytes;
  Writer writer(bytes);
  const ShardTable& table = report.table;
  write_shard_head(writer, report.cluster, {table.self_revision, table.self, table.map});
  writer.flag(report.in_doubt);
  // An unsharded cluster has no name, but an encoded row needs one.
  ShardRow own = report.own;
  writer.bytes(std::exchange(own.name, "-"));
  encode_shard_row(writer, own);
  writer.i64(report.listened.count());
  writer.bytes(report.why_cancelled);
  writer.varint(report.callers.size());
  for (const ShardCaller& caller : report.callers) {
    writer.u64(caller.deployment.high);
    writer.u64(caller.deployment.low);
    encode_shard_row(writer, caller.row);
    writer.flag(caller.is_waiting);
  }
  writer.varint(report.copies.size());
  for (const ShardCopy& copy : report.copies) {
    writer.bytes(copy.shard);
    writer.bytes(copy.name);
    writer.bytes(copy.waits_for);
  }
  for (const ShardCopy& copy : report.copies) writer.bytes(copy.client);
  writer.flag(report.has_no_data);
  writer.varint(report.calls.size());
  for (const ShardCall& call : report.calls) {
    encode_shard_call(writer, call);
    writer.flag(call.is_rival);
  }
  return bytes;
}

std::optional<ShardReport> decode_shard_report(std::string_view bytes) {
  Reader reader(bytes);
  const auto text = [&reader] { return std::string(reader.bytes()); };
  ShardReport report;
  const SetShard rows = read_shard_head(reader, report.cluster);
  report.table = {rows.self, rows.expected, rows.rows};
  report.in_doubt = reader.flag() || !rows.self;
  const std::string name = text();
  report.own = decode_shard_row(reader);
  report.own.name = name;
  report.listened = Duration(reader.i64());
  report.why_cancelled = text();
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    report.callers.push_back(
        {{reader.u64(), reader.u64()}, decode_shard_row(reader), reader.flag()});
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    report.copies.push_back({text(), text(), text()});
  }
  for (ShardCopy& copy : report.copies) copy.client = text();
  report.has_no_data = reader.flag();
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    report.calls.push_back(decode_shard_call(reader));
    report.calls.back().is_rival = reader.flag();
  }
  if (!reader.finished()) return std::nullopt;
  return report;
}

std::string encode_shard_request(const ShardRequest& request) {
  std::string bytes;
  Writer writer(bytes);
  write_shard_head(writer, request.cluster, request.change);
  writer.u8(static_cast<uint8_t>(request.kind));
  writer.bytes(request.name);
  writer.u16(request.first);
  writer.varint(request.nodes);
  return bytes;
}

std::optional<ShardRequest> decode_shard_request(std::string_view bytes) {
  Reader reader(bytes);
  ShardRequest request;
  request.change = read_shard_head(reader, request.cluster);
  request.kind = static_cast<ShardRequest::Kind>(reader.u8());
  request.name = reader.bytes();
  request.first = reader.u16();
  request.nodes = reader.varint();
  if (!reader.finished() || request.kind > ShardRequest::Kind::kSet || request.nodes == 0 ||
      (request.kind != ShardRequest::Kind::kSet && !is_shard_name(request.name))) {
    return std::nullopt;
  }
  return request;
}

}  // namespace ram::resp
