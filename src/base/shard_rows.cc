#include "base/shard_rows.h"

#include <algorithm>
#include <tuple>

#include "base/fields.h"
#include "base/shard_admin.h"

namespace ram {
namespace {

constexpr size_t kShardListMax = 1024;       // members, founders or rows
constexpr uint8_t kShardMemberStateMax = 4;  // MemberState::kJoining
// Leaves room for a revision or an epoch to rise; a snapshot takes no revision from 2^63 on.
constexpr uint64_t kShardRevisionMax = uint64_t{1} << 62U;

void fields(auto io, Is<ShardRow> auto& row) {
  io(row.name, row.first, row.split_id, row.cluster);
  io.check(is_shard_name(row.name));
  io.fixed(row.version.revision);
  io.fixed(row.version.applied);
  io(row.leader);
  io.list(row.members, kShardListMax, [&](auto& member) {
    io(member.id, member.state, member.address, member.client);
    io.check(member.state <= kShardMemberStateMax);
  });
  io(row.end);
  io.fixed(row.epoch);
  io.check(row.first < kSlotCount && row.end <= kSlotCount);
  io.check(row.epoch < kShardRevisionMax && row.version.revision.value < kShardRevisionMax);
}

void fields(auto io, Is<ShardMap> auto& map) {
  io.list(map, kShardListMax, [&](auto& row) { fields(io, row); });
}

void fields(auto io, Is<ShardSelf> auto& self) {
  io(self.deployment, self.name, self.range.first, self.range.end, self.parent, self.split_id,
     self.cluster, self.unswept);
  io.check(is_shard_name(self.name) && (self.parent.empty() || is_shard_name(self.parent)));
  io.check(!self.range.empty() && self.range.end <= kSlotCount);
  io.choice(self.state, ShardState::kDoubt);
  io.check(self.state != ShardState::kNone);
  if (io.has(self.split)) {
    auto& split = *self.split;
    io(split.name, split.first, split.id);
    io.check(is_shard_name(split.name) && split.id);
    io.check(split.first > self.range.first && split.first < self.range.end);
    io.list(split.founders, kShardListMax,
            [&](auto& founder) { io(founder.id, founder.description); });
    fields(io, split.parent);
  } else {
    io.check(self.state != ShardState::kStopped && self.state != ShardState::kGranted);
  }
  io.fixed(self.epoch);
  io.check(self.epoch < kShardRevisionMax);
}

void fields(auto io, Is<SetShard> auto& change) {
  io.fixed(change.expected);
  io.fixed(change.revision_floor);
  io.check(change.revision_floor.value < kShardRevisionMax);
  if (io.has(change.self)) fields(io, *change.self);
  fields(io, change.rows);
}

void fields(auto io, Is<ShardCall> auto& call) {
  io(call.deployment);
  fields(io, call.row);
  io.choice(call.state, ShardState::kDoubt);
  io(call.called);
  io.check(call.called.empty() || is_shard_name(call.called));
}

template <class T>
T decode_shard_value(Reader& reader) {
  T value;
  fields(FieldReader(reader), value);
  return value;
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
  fields(FieldWriter(writer), row);
}

ShardRow decode_shard_row(Reader& reader) {
  return decode_shard_value<ShardRow>(reader);
}

void encode_shard_map(Writer& writer, const ShardMap& map) {
  fields(FieldWriter(writer), map);
}

ShardMap decode_shard_map(Reader& reader) {
  return decode_shard_value<ShardMap>(reader);
}

void encode_shard_self(Writer& writer, const ShardSelf& self) {
  fields(FieldWriter(writer), self);
}

ShardSelf decode_shard_self(Reader& reader) {
  return decode_shard_value<ShardSelf>(reader);
}

void encode_shard_change(Writer& writer, const SetShard& change) {
  fields(FieldWriter(writer), change);
}

SetShard decode_shard_change(Reader& reader) {
  return decode_shard_value<SetShard>(reader);
}

void encode_shard_call(Writer& writer, const ShardCall& call) {
  fields(FieldWriter(writer), call);
}

ShardCall decode_shard_call(Reader& reader) {
  return decode_shard_value<ShardCall>(reader);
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
