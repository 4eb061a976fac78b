// Also has the part of Machine that writes the table.
#include "machine/shard_table.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "machine/machine.h"
#include "value/operation_table.h"

namespace ram::machine {
namespace {

std::optional<ShardTable> decode_shard_entries(const store::Entry* self, const store::Entry* map) {
  for (const store::Entry* const row : {self, map}) {
    if (row != nullptr && (row->is_tree() || row->value().empty())) return std::nullopt;
  }
  if (self == nullptr) return std::nullopt;
  return decode_shard_table(self->value(), self->revision(),
                            map == nullptr ? std::string_view() : map->value());
}

}  // namespace

std::optional<ShardTable> shard_table_of(const store::Store& store) {
  const store::Table* const table = store.find_table(kShardsTable);
  if (table == nullptr) return ShardTable();
  return decode_shard_entries(store.find(*table, store.key(kShardSelfKey)),
                              store.find(*table, store.key(kShardMapKey)));
}

ShardTable shard_table_of(const store::Reading& reading) {
  const store::Table* const table = reading.table(kShardsTable);
  if (table == nullptr) return {};
  return decode_shard_entries(reading.find(*table, reading.store().key(kShardSelfKey)),
                              reading.find(*table, reading.store().key(kShardMapKey)))
      .value_or(ShardTable());
}

// These three are not inlined, so that they do not slow the paths of an unsharded cluster.
[[gnu::noinline]] bool is_served(ServedSlots served, std::string_view table, std::string_view key) {
  return is_system_table(table) || served.range.has_key(key);
}

[[gnu::noinline]] bool is_served(ServedSlots served, const value::Condition& condition) {
  const value::About about = value::row_of(condition.kind).about;
  return about == value::About::kWholeTable || about == value::About::kRangeRows ||
         is_served(served, condition.table, condition.key);
}

[[gnu::noinline]] bool is_served(ServedSlots served, const value::Operation& operation) {
  if (value::names_key(operation.kind)) {
    return is_served(served, operation.table, operation.key) || is_removal_by_node(operation.kind);
  }
  if (value::is_message(operation.kind)) {
    return operation.kind != value::OperationKind::kPublishSharded ||
           served.range.has_key(operation.key);
  }
  // A flush would take the keys of a granted child, which the parent may have to serve again. In
  // kStopped only an attempt asks, and its commit waits for the next state.
  return is_system_table(operation.table) || served.state == ShardState::kServing ||
         served.state == ShardState::kStopped;
}

// ---- the writer ----

[[gnu::noinline]] void Machine::apply_set_shard(LogIndex index, std::string_view record) {
  SetShard change = decode_set_shard(record);
  change.revision_floor = staging_.meant_by(change.revision_floor);
  const bool is_expected = staging_.meant_by(change.expected) == shards_.self_revision;
  const bool stops = change.self && change.self->state == ShardState::kStopped;
  const bool can_split = tables_.ordered_count() == 0 && !tables_.has_imports();
  if (is_expected && (!stops || can_split)) write_shard_table(change);
  publish_with_slots(index);
}

void Machine::fork() {
  tables_.store().logged_users().end(revision_);
  RAM_CHECK(shards_.self.has_value());
  const ShardSelf& parent = *shards_.self;
  RAM_CHECK(parent.split.has_value());
  const ShardSplit& split = *parent.split;
  parameters_.cluster = split.id;
  parameters_.ancestors.clear();
  SetShard change;
  change.self = ShardSelf{.deployment = parent.deployment,
                          .name = split.name,
                          .range = {split.first, parent.range.end},
                          .parent = parent.name,
                          .split_id = split.id,
                          .cluster = split.id,
                          .state = ShardState::kWaiting,
                          .split = std::nullopt,
                          .epoch = parent.epoch};
  change.rows = {split.parent};
  write_shard_table(change);
  publish_with_slots(applied_);
}

void Machine::write_shard_table(const SetShard& change) {
  const std::optional<ShardSelf>& self = change.self ? change.self : shards_.self;
  if (!self) {  // a restore raises the revision before it loads any key
    if (has_unsharded_revision_floor(level()) && change.revision_floor >= revision_) {
      revision_ = change.revision_floor.next();
    }
    return;
  }
  std::string self_bytes;
  if (Writer writer(self_bytes); change.self) encode_shard_self(writer, *self);

  ShardMap map = shards_.map;
  for (const ShardRow& row : change.rows) {
    if (row.name != self->name) merge_row(map, row);
  }
  std::string map_bytes;
  if (Writer writer(map_bytes); map != shards_.map) encode_shard_map(writer, map);

  const size_t longest = std::max(self_bytes.size(), map_bytes.size());
  Tables::Table* const known = tables_.find(kShardsTable);
  const bool fits =
      longest <= kValueBytesMax && (known != nullptr || tables_.has_room(1, 0, level()));
  if (longest == 0 || !fits) return;
  Tables::Table& table = known != nullptr ? *known : tables_.make(kShardsTable);
  revision_ = std::max(revision_, change.revision_floor).next();
  const auto put = [&](std::string_view name, std::string_view bytes) {
    const store::Key key = tables_.key(name);
    if (!bytes.empty()) tables_.put(table, key, tables_.find(table, key), bytes, revision_);
  };
  put(kShardSelfKey, self_bytes);
  put(kShardMapKey, map_bytes);
  RAM_CHECK(load_shard_table());
}

bool Machine::load_shard_table() {
  std::optional<ShardTable> table = shard_table_of(tables_.store());
  if (!table) return false;
  shards_ = std::move(*table);
  return true;
}

ServedSlots Machine::slots_to_serve() const {
  if (!shards_.self) return {};
  return shards_.self->served(recovering_from_ ? recovering_from_ : parameters_.cluster);
}

// A reader loads the range after it has taken its revision. So the range narrows before the record
// is visible, and widens afterwards.
void Machine::publish_with_slots(LogIndex index) {
  const ServedSlots before = std::exchange(served_, slots_to_serve());
  staging_.set_served(served_);
  if (served_.range.size() < before.range.size()) tables_.store().set_served_slots(served_);
  publish(index);
  tables_.store().set_served_slots(served_);
}

}  // namespace ram::machine
