#include "base/shard_rows.h"

#include <algorithm>
#include <tuple>

namespace ram {
namespace {

constexpr size_t kShardListMax = 1024;       // members, founders or rows
constexpr uint8_t kShardMemberStateMax = 4;  // MemberState::kJoining
// Leaves room for a revision or an epoch to rise; a snapshot takes no revision from 2^63 on.
constexpr uint64_t kShardRevisionMax = uint64_t{1} << 62U;

void write_cluster_id(Writer& writer, ClusterId id) {
  writer.u64(id.high);
  writer.u64(id.low);
}

ClusterId read_cluster_id(Reader& reader) {
  return {.high = reader.u64(), .low = reader.u64()};
}

std::string read_shard_name(Reader& reader) {
  const std::string_view name = reader.bytes();
  if (!is_shard_name(name)) reader.fail();
  return std::string(name);
}

size_t read_list_size(Reader& reader) {
  const uint64_t size = reader.varint();
  if (size > std::min(kShardListMax, reader.rest().size())) reader.fail();
  return reader.ok() ? size : 0;
}

void encode_shard_split(Writer& writer, const ShardSplit& split) {
  writer.bytes(split.name);
  writer.u16(split.first);
  write_cluster_id(writer, split.id);
  writer.varint(split.founders.size());
  for (const ShardFounder& founder : split.founders) {
    writer.u64(founder.id.value);
    writer.bytes(founder.description);
  }
  encode_shard_row(writer, split.parent);
}

ShardSplit decode_shard_split(Reader& reader, SlotRange of_parent) {
  ShardSplit split;
  split.name = read_shard_name(reader);
  split.first = reader.u16();
  split.id = read_cluster_id(reader);
  split.founders.resize(read_list_size(reader));
  for (ShardFounder& founder : split.founders) {
    founder.id = NodeId(reader.u64());
    founder.description = reader.bytes();
  }
  split.parent = decode_shard_row(reader);
  if (!split.id || split.first <= of_parent.first || split.first >= of_parent.end) reader.fail();
  return split;
}

}  // namespace

bool is_shard_name(std::string_view name) {
  return !name.empty() && name.size() <= kShardNameBytesMax &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

std::string_view shard_state_name(ShardState state) {
  constexpr std::string_view kNames[] = {"", "serving", "stopped", "granted", "waiting", "doubt"};
  return kNames[static_cast<size_t>(state)];
}

void merge_row(ShardMap& map, const ShardRow& row) {
  const ShardRow* const known = find_shard(map, row.name);
  const bool is_new = known != nullptr ? row.is_newer_than(*known) : map.size() < kShardListMax;
  if (!is_new || is_superseded(map, row)) return;
  std::erase_if(
      map, [&row](const ShardRow& old) { return old.name == row.name || row.supersedes(old); });
  map.push_back(row);
  std::ranges::sort(
      map, {}, [](const ShardRow& each) { return std::tie(each.first, each.version, each.name); });
}

bool is_superseded(const ShardMap& map, const ShardRow& row) {
  return std::ranges::any_of(map, [&row](const ShardRow& other) { return other.supersedes(row); });
}

const ShardRow* find_shard(const ShardMap& map, std::string_view name) {
  const auto found = std::ranges::find(map, name, &ShardRow::name);
  return found == map.end() ? nullptr : &*found;
}

const ShardRow* shard_at(const ShardMap& map, uint16_t slot) {
  const auto after = std::ranges::upper_bound(map, slot, {}, &ShardRow::first);
  return after == map.begin() ? nullptr : &*(after - 1);
}

ServedSlots ShardSelf::served(ClusterId current) const {
  if (cluster != current) return {{}, ShardState::kDoubt};
  if (state == ShardState::kWaiting || state == ShardState::kDoubt) return {{}, state};
  if (state == ShardState::kGranted && split) return {{range.first, split->first}, state};
  return {range, state};
}

ShardSelf ShardSelf::in_state(ShardState next) const {
  ShardSelf row = *this;
  row.state = next;
  const bool stays_open = next == ShardState::kGranted || (next == ShardState::kDoubt && granted());
  if (!stays_open) row.split.reset();
  return row;
}

void encode_shard_row(Writer& writer, const ShardRow& row) {
  writer.bytes(row.name);
  writer.u16(row.first);
  write_cluster_id(writer, row.split_id);
  write_cluster_id(writer, row.cluster);
  writer.u64(row.version.revision.value);
  writer.u64(row.version.applied.value);
  writer.u64(row.leader.value);
  writer.varint(row.members.size());
  for (const ShardMember& member : row.members) {
    writer.u64(member.id.value);
    writer.u8(member.state);
    writer.bytes(member.address);
    writer.bytes(member.client);
  }
  writer.u16(row.end);
  writer.u64(row.epoch);
}

ShardRow decode_shard_row(Reader& reader) {
  ShardRow row;
  row.name = read_shard_name(reader);
  row.first = reader.u16();
  row.split_id = read_cluster_id(reader);
  row.cluster = read_cluster_id(reader);
  row.version = {Revision(reader.u64()), LogIndex(reader.u64())};
  row.leader = NodeId(reader.u64());
  row.members.resize(read_list_size(reader));
  for (ShardMember& member : row.members) {
    member.id = NodeId(reader.u64());
    member.state = reader.u8();
    member.address = reader.bytes();
    member.client = reader.bytes();
    if (member.state > kShardMemberStateMax) reader.fail();
  }
  row.end = reader.u16();
  row.epoch = reader.u64();
  if (row.end > kSlotCount || row.epoch >= kShardRevisionMax) reader.fail();
  if (row.first >= kSlotCount || row.version.revision.value >= kShardRevisionMax) reader.fail();
  return row;
}

void encode_shard_map(Writer& writer, const ShardMap& map) {
  writer.varint(map.size());
  for (const ShardRow& row : map) encode_shard_row(writer, row);
}

ShardMap decode_shard_map(Reader& reader) {
  ShardMap map(read_list_size(reader));
  for (ShardRow& row : map) row = decode_shard_row(reader);
  return map;
}

void encode_shard_self(Writer& writer, const ShardSelf& self) {
  write_cluster_id(writer, self.deployment);
  writer.bytes(self.name);
  writer.u16(self.range.first);
  writer.u16(self.range.end);
  writer.bytes(self.parent);
  write_cluster_id(writer, self.split_id);
  write_cluster_id(writer, self.cluster);
  writer.flag(self.unswept);
  writer.u8(static_cast<uint8_t>(self.state));
  writer.flag(self.split.has_value());
  if (self.split) encode_shard_split(writer, *self.split);
  writer.u64(self.epoch);
}

ShardSelf decode_shard_self(Reader& reader) {
  ShardSelf self;
  self.deployment = read_cluster_id(reader);
  self.name = read_shard_name(reader);
  self.range = {reader.u16(), reader.u16()};
  self.parent = reader.bytes();
  self.split_id = read_cluster_id(reader);
  self.cluster = read_cluster_id(reader);
  self.unswept = reader.flag();
  self.state = static_cast<ShardState>(reader.u8());
  if (reader.flag()) self.split = decode_shard_split(reader, self.range);
  self.epoch = reader.u64();
  if (self.epoch >= kShardRevisionMax) reader.fail();
  const bool needs_split = self.state == ShardState::kStopped || self.state == ShardState::kGranted;
  if (self.range.empty() || self.range.end > kSlotCount || self.state == ShardState::kNone ||
      self.state > ShardState::kDoubt || (needs_split && !self.split) ||
      (!self.parent.empty() && !is_shard_name(self.parent))) {
    reader.fail();
  }
  return self;
}

void encode_shard_change(Writer& writer, const SetShard& change) {
  writer.u64(change.expected.value);
  writer.u64(change.revision_floor.value);
  writer.flag(change.self.has_value());
  if (change.self) encode_shard_self(writer, *change.self);
  encode_shard_map(writer, change.rows);
}

SetShard decode_shard_change(Reader& reader) {
  SetShard change;
  change.expected = Revision(reader.u64());
  change.revision_floor = Revision(reader.u64());
  if (reader.flag()) change.self = decode_shard_self(reader);
  change.rows = decode_shard_map(reader);
  if (change.revision_floor.value >= kShardRevisionMax) reader.fail();
  return change;
}

std::optional<ShardTable> decode_shard_table(std::string_view self, Revision self_revision,
                                             std::string_view map) {
  ShardTable table;
  table.self_revision = self_revision;
  Reader self_reader(self);
  Reader map_reader(map);
  if (!self.empty()) table.self = decode_shard_self(self_reader);
  if (!map.empty()) table.map = decode_shard_map(map_reader);
  if (!self_reader.finished() || !map_reader.finished()) return std::nullopt;
  return table;
}

}  // namespace ram
