#include "resp/testing/fake_cluster.h"

#include <memory>
#include <optional>
#include <utility>

#include "api/batch_access.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/table_name.h"
#include "machine/record.h"
#include "resp/testing/fake_node.h"
#include "store/store.h"
#include "value/answer.h"
#include "value/keys/key_events.h"
#include "value/operation_table.h"
#include "value/strings/paged_string.h"
#include "value/transaction_codec.h"

namespace ram {
namespace {

constexpr NodeId kSelf{0xabc};
constexpr size_t kUpkeepBudget = 1'000;

machine::Parameters parameters() {
  machine::Parameters parameters;
  parameters.level = kLevelOfThis;
  return parameters;
}

}  // namespace

FakeCluster::FakeCluster()
    : slot_(std::make_unique<store::Store>(/*hash_seed=*/1)),
      machine_(slot_.current(), parameters()),
      wall_(FakeNode::kWallAtStart) {
  slot_.set_time(elapsed_);
  slot_.set_wall(wall_, elapsed_);
  audience_->open();
  watches_->history().restart({1, 2}, machine_.revision(), {});
}

Result<BatchResult> FakeCluster::commit(Batch batch) {
  expected_ = BatchAccess::expected_of(batch, *audience_);
  Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(batch));
  if (!transaction.ok()) return transaction.status();
  Result<BatchResult> result = apply(*std::move(transaction));
  expected_ = {};
  return result;
}

Result<BatchResult> FakeCluster::apply(HeadroomBuffer transaction) {
  machine::RecordWriter writer(kSelf, last_.next(), /*floor=*/last_, kLevelOfThis);
  writer.add(std::move(transaction));
  SharedBytes record = writer.finish();
  machine::stamp_record(record, wall_, elapsed_);
  last_ = last_.next();
  watches_->history().begin(record);
  RAM_CHECK(machine_.apply(machine_.applied().next(), record.view(), this, kSelf, this));
  watches_->history().add(machine_.revision());
  for (const value::KeyEffect& deed : std::exchange(deeds_, {})) {
    const value::Operation& done = deed.operation;
    const bool sharded = done.kind == value::OperationKind::kPublishSharded;
    if (value::is_message(done.kind)) {
      audience_->tell({sharded ? ChannelKind::kSharded : ChannelKind::kPlain, done.key},
                      done.value);
      continue;
    }
    machine_.key_events().tell(deed, [this](std::string_view channel, std::string_view text) {
      audience_->tell({ChannelKind::kPlain, channel}, text);
    });
  }
  while (tells_at_once_ && watches_->tell()) {
  }
  slot_.tick(kUpkeepBudget);
  return BatchAccess::result_of(reply_, expected_);
}

void FakeCluster::set_shard(const ShardSelf& self, const ShardMap& rows) {
  const SharedBytes record(
      machine::encode_set_shard(kSelf, {.expected = machine_.shards().self_revision,
                                        .self = self,
                                        .rows = rows,
                                        .revision_floor = {}}));
  watches_->history().begin(record);
  RAM_CHECK(machine_.apply(machine_.applied().next(), record.view(), this, kSelf, this));
  watches_->history().add(machine_.revision());
}

void FakeCluster::on_reply(Sequence sequence, const value::Reply& reply) {
  RAM_CHECK(sequence == last_);
  reply_ = reply;
}

void FakeCluster::on_published(const value::Operation& message) {
  deeds_.push_back({.operation = message});
}

void FakeCluster::on_changed(Revision revision, std::string_view table, std::string_view key,
                             const value::Cell& cell) {
  if (is_system_table(table)) return;
  if (cell.is_collection()) {
    return watches_->history().note(revision, table, key, std::nullopt, Cause::kEdited);
  }
  if (!cell.exists()) {
    const Cause gone = cell.why_gone() == value::Gone::kExpired ? Cause::kExpired : Cause::kErased;
    return watches_->history().note(revision, table, key, std::nullopt, gone);
  }
  std::string copy;
  watches_->history().note(revision, table, key, value::whole_string(cell, copy), Cause::kPut,
                           cell.whole());
}

void FakeCluster::miss_changes() {
  watches_->history().restart({1, 2}, machine_.revision(),
                              Status::unavailable("changes were missed"));
  while (watches_->tell()) {
  }
}

void FakeCluster::on_cleared(Revision revision, std::string_view table) {
  if (!is_system_table(table)) {
    watches_->history().note(revision, table, {}, std::nullopt, Cause::kCleared);
  }
}

void FakeCluster::on_gap(Sequence, Sequence) {
  const bool has_a_gap = true;
  RAM_CHECK(!has_a_gap);
}

void FakeCluster::pass(std::chrono::milliseconds time) {
  elapsed_ = ElapsedMs(static_cast<int64_t>(elapsed_) + time.count());
  slot_.set_time(elapsed_);
  wall_ = WallMs(static_cast<int64_t>(wall_) + time.count());
}

// A real node waits until the millisecond of the deadline is over, and so does `expire`.
size_t FakeCluster::remove_due() {
  const uint64_t before = machine_.expired_keys();
  for (size_t due = 1; due > 0;) {
    std::string removals;
    Level level{};
    due = slot_.current().due(
        elapsed_, kExpiredPerRecordMax, [&](const store::Table& table, const store::Entry& entry) {
          level = value::encode(removals, {.kind = value::OperationKind::kRemove,
                                           .why = value::Gone::kExpired,
                                           .table = table.name(),
                                           .key = entry.key(),
                                           .revision = entry.revision()});
        });
    if (due > 0) RAM_CHECK(apply(value::encode_transaction(0, {}, due, removals, level)).ok());
  }
  return machine_.expired_keys() - before;
}

std::vector<TableInfo> FakeCluster::tables() const {
  std::vector<TableInfo> tables;
  const store::Store& store = slot_.current();
  store.for_each_table([&](const store::Table& table) {
    if (is_system_table(table.name())) return;
    tables.push_back({std::string(table.name()), store.size(table), store.ending(table),
                      store.hashes_with_field_ttls(table), store.bytes(table)});
  });
  return tables;
}

uint64_t FakeCluster::size(std::string_view table) const {
  const store::Table* const found = slot_.current().find_table(table);
  return found == nullptr ? 0 : slot_.current().size(*found);
}

}  // namespace ram
