#include "node/listeners/listeners.h"

#include <optional>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/reason.h"
#include "base/table_name.h"
#include "node/shards/publish_forwarding.h"
#include "value/keys/key_events.h"
#include "value/operation_table.h"

namespace ram::node {
namespace {

channels::TopicView channel_of(const value::Operation& message) {
  const bool sharded = message.kind == value::OperationKind::kPublishSharded;
  return {sharded ? ChannelKind::kSharded : ChannelKind::kPlain, message.key};
}

Cause cause_of(const value::Cell& cell) {
  if (cell.exists()) return cell.is_collection() ? Cause::kEdited : Cause::kPut;
  switch (cell.why_gone()) {
    case value::Gone::kErased:
      break;
    case value::Gone::kExpired:
      return Cause::kExpired;
    case value::Gone::kEvicted:
      return Cause::kEvicted;
    case value::Gone::kOwnerGone:
      return Cause::kOwnerGone;
  }
  return Cause::kErased;
}

// Requires: the key has just got `value`, with at least kLargeValueBytes.
[[gnu::noinline]] void note_large_value(DeltaHistory& history, const store::Store& store,
                                        Revision revision, std::string_view table,
                                        std::string_view key, std::string_view value) {
  const store::Key hashed = store.key(key);
  const store::Entry& entry = *store.find(*store.find_table(table), hashed);
  const bool is_stored = entry.revision() == revision;  // or else it is in a series
  history.note(revision, table, key, hashed.hash, value,
               is_stored ? &entry.large()->bytes : nullptr);
}

}  // namespace

// ---- changes of the whole state ----

void Listeners::enter(ClusterId cluster, Revision revision) {
  audience_.open();
  paged_.forget();
  deltas_.forget();
  watches_.history().restart(
      cluster, revision,
      Status::unavailable("this node is part of another cluster than before; changes were missed"));
  watches_.ring();
}

void Listeners::on_state(ClusterId cluster, Revision revision) {
  waiters_.on_all_changed();
  paged_.forget();
  deltas_.forget();
  const std::string why = "this node fell behind and installed a snapshot; ";
  audience_.end_all(Status::unavailable(why + "messages were missed"));
  watches_.history().restart(cluster, revision, Status::unavailable(why + "changes were missed"));
  watches_.ring();
}

void Listeners::on_recovery() {
  audience_.end_all(Status::unavailable(
      "this node continues without the others; messages that only they had are lost"));
}

void Listeners::follow_shard(const machine::Machine& machine) {
  const std::optional<ShardSelf>& self = machine.shards().self;
  const SlotRange served = machine.served().range;
  const SlotRange owned = self ? self->range : kAllSlots;
  has_other_shards_ = !machine.shards().map.empty() || (self && self->split);
  has_unserved_keys_ = self && (self->unswept || served != owned);
  // A shard that has lost its data has only the user `default`, with all rights. Clients that
  // subscribed in that state must not receive what is published at the other shards.
  if (!std::exchange(is_shard_, self.has_value()) && self && self->epoch > 0) {
    audience_.end_all(Status::unavailable("this shard has been repaired; subscribe again"));
  }
  if (served == served_ && owned == owned_) return;
  served_ = served;
  owned_ = owned;
  waiters_.set_served(served);
  audience_.end_outside(owned, not_served());
  paged_.forget();
  deltas_.forget();
  watches_.history().restart(
      machine.parameters().cluster, machine.revision(),
      Status::unavailable("the hash slots of this shard have changed; changes were missed"));
  watches_.ring();
}

void Listeners::close() {
  const Status gone = Status::joining("this node is not part of a cluster now");
  audience_.close(gone);
  paged_.forget();
  deltas_.forget();
  watches_.history().close(gone);
  watches_.ring();
}

// ---- applying a record ----

machine::ChangeSink* Listeners::begin(const SharedBytes& record, const machine::Machine& machine) {
  machine_ = &machine;
  record_ = &record;
  watches_.history().begin(record);
  paged_.begin_record();
  const bool is_heard = watches_.history().keeps_any() || !audience_.is_empty() ||
                        !waiters_.empty() || has_other_shards_;
  return is_heard ? this : nullptr;
}

void Listeners::end() {
  watches_.history().add(machine_->revision());
}

void Listeners::tell() {
  if (deeds_.empty()) return;
  if (is_replaying_) return deeds_.clear();
  const value::KeyEvents events = machine_->key_events();
  for (const value::KeyEffect& deed : deeds_) {
    const value::Operation& done = deed.operation;
    if (value::is_message(done.kind)) {
      audience_.tell(channel_of(done), done.value);
    } else {
      events.tell(deed, [this](std::string_view channel, std::string_view text) {
        audience_.tell({ChannelKind::kPlain, channel}, text);
      });
    }
  }
  deeds_.clear();
}

void Listeners::on_published(const value::Operation& message) {
  if (has_other_shards_) forwarding_.on_published(record_->view(), message);
  if (!audience_.is_empty()) deeds_.push_back({.operation = message});
}

bool Listeners::hears_deeds() const {
  return !audience_.is_empty() && machine_->key_events().any();
}

void Listeners::on_done(const value::KeyEffect& deed) {
  if (has_unserved_keys_ && !served_.has_key(deed.operation.key)) return;
  deeds_.push_back(deed);
}

[[gnu::flatten]] void Listeners::on_changed(Revision revision, std::string_view table,
                                            std::string_view key, const value::Cell& cell) {
  if (is_system_table(table)) return;
  if (has_unserved_keys_ && !served_.has_key(key)) [[unlikely]]
    return;
  if (!waiters_.empty()) waiters_.on_changed(table, key);
  if (cell.is_tree() && !cell.is_collection()) {
    paged_.on_paged(revision, table, key, cell);
  } else if (cell.value_bytes() >= kLargeValueBytes && cell.has_text() && !cell.is_collection()) {
    paged_.on_replaced(table, key);
    note_large_value(deltas_, machine_->tables().store(), revision, table, key, cell.value());
  } else {
    paged_.on_replaced(table, key);
    const std::optional<std::string_view> value =
        cell.exists() && !cell.is_collection() ? std::optional(cell.value()) : std::nullopt;
    watches_.history().note(revision, table, key, value, cause_of(cell), cell.whole());
  }
}

void Listeners::on_cleared(Revision revision, std::string_view table) {
  if (is_system_table(table)) return;
  waiters_.on_cleared(table);
  paged_.on_cleared(table);
  watches_.history().note(revision, table, {}, std::nullopt, Cause::kCleared);
}

}  // namespace ram::node
