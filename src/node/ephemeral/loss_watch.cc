#include "node/ephemeral/loss_watch.h"

#include <algorithm>
#include <set>
#include <utility>

#include "store/reading.h"
#include "value/tables/owned_rows.h"

namespace ram::node {

LossWatch::LossWatch(NodeId self, const owners::Owners& owners, Lose lose)
    : self_(self), owners_(owners), lose_(std::move(lose)) {}

machine::ChangeSink* LossWatch::begin(NodeId origin, machine::ChangeSink* next) {
  is_local_ = origin == self_;
  if (!is_local_ && tables_.empty()) return next;
  next_ = next;
  return this;
}

void LossWatch::on_published(const value::Operation& message) {
  if (next_ != nullptr) next_->on_published(message);
}

bool LossWatch::hears_deeds() const {
  return next_ != nullptr && next_->hears_deeds();
}

void LossWatch::on_done(const value::KeyEffect& deed) {
  if (next_ != nullptr) next_->on_done(deed);
}

void LossWatch::on_portion(uint32_t number) {
  portion_ = number;
  if (next_ != nullptr) next_->on_portion(number);
}

void LossWatch::on_changed(Revision revision, std::string_view table, std::string_view key,
                           const value::Cell& cell) {
  if (next_ != nullptr) next_->on_changed(revision, table, key, cell);
  if (cell.has_only_lost_fields()) return;
  const uint64_t before = forget(table, key);
  const uint64_t after = is_local_ ? cell.owner() : 0;
  if (after != 0) tables_[std::string(table)].emplace(key, after);
  if (before != 0 && before != after) note({revision, portion_, before, own_if(cell)});
}

void LossWatch::on_series_stored(const value::Cell& cell) {
  if (next_ != nullptr) next_->on_series_stored(cell);
}

void LossWatch::on_cleared(Revision revision, std::string_view table) {
  if (next_ != nullptr) next_->on_cleared(revision, table);
  const auto keys = tables_.find(table);
  if (keys == tables_.end()) return;
  for (const auto& [key, owner] : keys->second) {
    note({revision, portion_, owner, is_local_ ? OwnIf::kUnnamed : OwnIf::kNever});
  }
  tables_.erase(keys);
}

LossWatch::OwnIf LossWatch::own_if(const value::Cell& cell) const {
  if (!is_local_ || cell.why_gone() != value::Gone::kErased) return OwnIf::kNever;
  return cell.owner() == 0 ? OwnIf::kUnnamed : OwnIf::kNamed;
}

uint64_t LossWatch::forget(std::string_view table, std::string_view key) {
  const auto keys = tables_.find(table);
  if (keys == tables_.end()) return 0;
  const auto found = keys->second.find(key);
  if (found == keys->second.end()) return 0;
  const uint64_t owner = found->second;
  keys->second.erase(found);
  if (keys->second.empty()) tables_.erase(keys);
  return owner;
}

void LossWatch::note(const Change& change) {
  if (changes_.empty() || changes_.back() != change) changes_.push_back(change);
}

void LossWatch::judge(Revision up_to, const owners::Writers& writers) {
  while (!changes_.empty() && changes_.front().revision <= up_to) {
    const Change change = changes_.front();
    changes_.pop_front();
    if (!is_own(change, writers)) lose_(change.owner);
  }
}

bool LossWatch::is_own(const Change& change, const owners::Writers& writers) const {
  if (change.own_if == OwnIf::kNever) return false;
  const uint64_t writer =
      writers.empty() ? 0 : writers[std::min<size_t>(change.portion, writers.size() - 1)];
  if (writer != 0) return writer == change.owner;
  return change.own_if == OwnIf::kUnnamed && !owners_.requires_written_by(change.owner);
}

std::set<uint64_t> LossWatch::owners_outside(SlotRange slots) const {
  std::set<uint64_t> found;
  for (const auto& [table, keys] : tables_) {
    for (const auto& [key, owner] : keys) {
      if (!slots.has_key(key)) found.insert(owner);
    }
  }
  return found;
}

void LossWatch::on_snapshot(const store::StoreSlot& slot, Revision before) {
  std::set<uint64_t> losers;
  decltype(tables_) owned_now;
  {
    const store::Reading reading(slot);
    const auto look = [&](const store::Entry& row) {
      const value::OwnedKey owned = value::owned_key(row.key(), row.value());
      const store::Table* const table = reading.table(owned.table);
      const store::Entry* const entry =
          table == nullptr ? nullptr : reading.find(*table, reading.store().key(owned.key));
      if (entry != nullptr && entry->revision() == row.revision()) {
        owned_now[std::string(owned.table)].emplace(owned.key, owned.owner);
        const uint64_t earlier = forget(owned.table, owned.key);
        if (earlier != 0 && earlier != owned.owner) losers.insert(earlier);
      } else if (row.revision() > before) {
        losers.insert(owned.owner);  // it took the key and lost it within the skipped records
      }
    };
    if (const store::Table* const rows = reading.table(value::owned_table(self_))) {
      constexpr size_t kRowsPerScan = 1'024;
      uint64_t cursor = 0;
      do {
        cursor = reading.scan(*rows, cursor, kRowsPerScan, look);
      } while (cursor != 0);
    }
  }
  for (const auto& [table, keys] : std::exchange(tables_, std::move(owned_now))) {
    for (const auto& [key, owner] : keys) losers.insert(owner);
  }
  for (const uint64_t owner : losers) lose_(owner);
}

}  // namespace ram::node
