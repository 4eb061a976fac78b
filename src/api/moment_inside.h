// The implementation of ram::Moment (a read snapshot), including the Moment of an Attempt.
//
// One thread, that of the Moment.
#pragma once

#include <new>
#include <optional>
#include <string_view>
#include <utility>

#include "base/cluster_time.h"
#include "machine/attempt.h"
#include "ram/moment.h"
#include "store/reading.h"
#include "store/store_slot.h"
#include "value/strings/string_copies.h"

namespace ram {

// Stored inside the Moment, so that a read allocates nothing.
struct Moment::Inside {
  explicit Inside(const store::StoreSlot& node) : reading(std::in_place, node), slot(node) {}

  static const Inside& of(const Moment& moment) {
    return *std::launder(reinterpret_cast<const Inside*>(moment.inside_));
  }
  static Inside& of(Moment& moment) {
    return *std::launder(reinterpret_cast<Inside*>(moment.inside_));
  }

  const store::Entry* find(std::string_view table, std::string_view key) const {
    const store::Table* const at = reading->table(table);
    return at == nullptr ? nullptr : reading->find(*at, reading->store().key(key));
  }
  std::optional<End> end(std::string_view table, std::string_view key) const {
    if (attempt != nullptr) return attempt->look(table, key).end();
    const store::Entry* const entry = find(table, key);
    return entry == nullptr ? std::nullopt : entry->end();
  }
  // While full disks delay expiry, walks over a table leave out the expired keys. They cannot fail
  // as the read of one key does, because an operator needs them to find what to delete.
  bool hides_expired_keys() const { return slot.is_expiry_stalled(); }
  bool is_hidden(std::string_view table, const std::optional<End>& ttl) const {
    if (!hides_expired_keys() || !ttl || ttl->at >= slot.time()) return false;
    const store::Table* const at = reading->table(table);
    return at != nullptr && !at->is_expiry_paused();
  }

  std::optional<store::Reading> reading;  // empty once an attempt has finished reading
  const store::StoreSlot& slot;
  machine::Attempt* attempt = nullptr;  // its edits overlay the snapshot; may be null
  WallMs began{};                       // the attempt's start, by this machine's clock
  mutable value::StringCopies copies;
};

}  // namespace ram
