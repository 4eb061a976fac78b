#include "ram/moment.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <limits>
#include <new>
#include <type_traits>

#include "api/batch_access.h"
#include "api/detail.h"
#include "api/hashed_lookups.h"
#include "api/moment_access.h"
#include "api/moment_inside.h"
#include "api/server_port.h"
#include "base/load_table.h"
#include "base/random.h"
#include "base/users_table.h"
#include "machine/attempt.h"
#include "machine/shard_table.h"
#include "ram/attempt.h"
#include "ram/export.h"
#include "store/reading.h"
#include "store/store_slot.h"
#include "value/cell.h"
#include "value/collections/hash_fields.h"
#include "value/collections/views.h"

namespace ram {
namespace {

bool is_string(const store::Entry& entry) {
  return value::kind_of(entry.type()) == Kind::kString;
}

View with_copies(View view, value::StringCopies& copies) {
  value::Views::keep_copies_in(view, copies);
  return view;
}

[[gnu::always_inline]] inline View inline_view_of(const store::Entry& entry,
                                                  value::StringCopies& copies) {
  View view =
      value::Views::of(value::kind_of(entry.type()), entry.value(), entry.revision(), entry.ends());
  value::Views::keep_copies_in(view, copies);
  return view;
}

View view_of(const store::Entry& entry, value::StringCopies& copies) {
  const Kind kind = value::kind_of(entry.type());
  if (entry.is_tree()) {
    return with_copies(value::Views::of(kind, entry.tree(), entry.revision(), entry.ends()),
                       copies);
  }
  return inline_view_of(entry, copies);
}

View view_of(const value::Cell& cell, value::StringCopies& copies) {
  return with_copies(value::Views::of(cell), copies);
}

Found found_in(const View& view) {
  return {.value = view.string(), .revision = view.revision(), .ends = view.has_ttl()};
}
Found found_in(const store::Entry& entry) {
  return {.value = entry.value(), .revision = entry.revision().value, .ends = entry.ends()};
}

// A lookup that counts as a use of the key.
[[gnu::noinline]] const store::Entry* find_and_touch(const store::Reading& reading,
                                                     std::string_view table, std::string_view key) {
  const store::Table* const at = reading.table(table);
  if (at == nullptr) return nullptr;
  const store::Key hashed = reading.store().key(key);
  const store::Entry* const entry = reading.find(*at, hashed);
  if (entry != nullptr) count_use(reading, table, hashed.hash);
  return entry;
}

Ending ending_of(int64_t left, int64_t wall, std::chrono::milliseconds cluster_time) {
  using Ms = std::chrono::milliseconds;
  // It is there until its removal is visible.
  return {.left = Ms(std::max<int64_t>(left, 1)),
          .at = std::chrono::sys_time<Ms>(Ms(wall)),
          .cluster_time = cluster_time};
}

}  // namespace

// A slot, not a runtime: the node that the tests of resp have (resp/testing/fake_cluster.h) has
// none.
Moment::Moment(const void* slot) {
  static_assert(sizeof(Inside) <= sizeof inside_);
  static_assert(alignof(Inside) <= 8);
  new (inside_) Inside(*static_cast<const store::StoreSlot*>(slot));
}

Moment::~Moment() {
  std::launder(reinterpret_cast<Inside*>(inside_))->~Inside();
}

std::optional<Found> Moment::get(std::string_view table, std::string_view key) const {
  const Inside& inside = Inside::of(*this);
  if (inside.attempt != nullptr) {
    touch(table, key);
    const value::Cell& cell = inside.attempt->look(table, key);
    if (!cell.exists()) return std::nullopt;
    if (!cell.is_collection()) return found_in(view_of(cell, inside.copies));
    inside.attempt->wrong_kind = {std::string(table), std::string(key)};
    return std::nullopt;
  }
  const store::Entry* const entry = inside.reading->store().usage().is_on()
                                        ? find_and_touch(*inside.reading, table, key)
                                        : inside.find(table, key);
  if (entry == nullptr || !is_string(*entry)) return std::nullopt;
  if (entry->is_tree()) [[unlikely]]
    return found_in(view_of(*entry, inside.copies));
  return found_in(*entry);
}

View Moment::find(std::string_view table, std::string_view key) const {
  const Inside& inside = Inside::of(*this);
  if (inside.attempt != nullptr) {
    touch(table, key);
    return peek(table, key);
  }
  const store::Entry* const entry = inside.reading->store().usage().is_on()
                                        ? find_and_touch(*inside.reading, table, key)
                                        : inside.find(table, key);
  return entry == nullptr ? View() : view_of(*entry, inside.copies);
}

void Moment::touch(std::string_view table, std::string_view key) const {
  const std::optional<store::Reading>& reading = Inside::of(*this).reading;
  if (reading && reading->store().usage().is_on()) find_and_touch(*reading, table, key);
}

std::optional<uint8_t> Moment::frequency(std::string_view table, std::string_view key) const {
  const store::Reading now(Inside::of(*this).slot);
  const store::KeyUsage& usage = now.store().usage();
  if (usage.mode() != store::KeyUsage::Mode::kFrequency) return std::nullopt;
  return usage.count(store::KeyUsage::id_of(table, now.store().key(key).hash));
}

View Moment::peek(std::string_view table, std::string_view key) const {
  const Inside& inside = Inside::of(*this);
  if (inside.attempt != nullptr) return view_of(inside.attempt->look(table, key), inside.copies);
  const store::Entry* const entry = inside.find(table, key);
  return entry == nullptr ? View() : view_of(*entry, inside.copies);
}

void Moment::prefetch(std::string_view table, std::span<const std::string_view> keys) const {
  const std::optional<store::Reading>& reading = Inside::of(*this).reading;
  const store::Table* const at = reading ? reading->table(table) : nullptr;
  if (at == nullptr) return;
  std::array<store::Key, 16> some;  // about as many as a processor waits for at a time
  while (!keys.empty()) {
    const size_t count = std::min(keys.size(), some.size());
    for (size_t i = 0; i < count; ++i) {
      some[i] = reading->store().key(keys[i]);
      reading->prefetch(*at, some[i]);
    }
    for (size_t i = 0; i < count; ++i) reading->prefetch_entry(*at, some[i]);
    keys = keys.subspan(count);
  }
}

std::optional<Ending> Moment::ending(std::string_view table, std::string_view key) const {
  const Inside& inside = Inside::of(*this);
  const std::optional<End> found = inside.end(table, key);
  if (!found) return std::nullopt;
  const auto at = static_cast<int64_t>(found->at);
  const auto wall = static_cast<int64_t>(found->wall);
  const machine::Asked asked =
      inside.attempt == nullptr ? machine::Asked::kBefore : inside.attempt->asked(table, key);
  if (inside.attempt != nullptr) inside.attempt->note_ttl_read(table, key);
  const int64_t left = at - Detail::cluster_time_ms(*this);
  if (asked == machine::Asked::kBefore) return ending_of(left, wall, std::chrono::milliseconds(at));
  if (asked == machine::Asked::kAfterRead) return ending_of(left, wall, kEndsAfterLeft);
  // What was asked for is exact; the other is for answers, by this machine's clock.
  const auto began = static_cast<int64_t>(inside.began);
  if (asked == machine::Asked::kAtWall) return ending_of(wall - began, wall, kEndsAtWall);
  const int64_t most = std::numeric_limits<int64_t>::max() - began;
  return ending_of(left, began + std::min(left, most), kEndsAfterLeft);
}

std::optional<Ending> Moment::field_ending(std::string_view table, std::string_view key,
                                           std::string_view field) const {
  const View hash = find(table, key);
  if (hash.kind() != Kind::kHash) return std::nullopt;
  const std::optional<value::HashField> found = value::find_field(hash, field);
  if (!found || !found->end) return std::nullopt;
  if (machine::Attempt* const attempt = Inside::of(*this).attempt) {
    attempt->note_field_ttl_read(*found->end);
  }
  const auto at = static_cast<int64_t>(found->end->at);
  return ending_of(at - Detail::cluster_time_ms(*this), static_cast<int64_t>(found->end->wall),
                   std::chrono::milliseconds(at));
}

uint64_t Moment::scan(std::string_view table, uint64_t cursor, size_t count,
                      const std::function<void(std::string_view key, Found found)>& each) const {
  return scan_all(table, cursor, count, [&each](std::string_view key, const View& view) {
    if (view.kind() == Kind::kString) each(key, found_in(view));
  });
}

uint64_t Moment::scan_all(
    std::string_view table, uint64_t cursor, size_t count,
    const std::function<void(std::string_view key, const View& view)>& each) const {
  const Inside& inside = Inside::of(*this);
  const SlotRange served = is_system_table(table) ? kAllSlots : served_slots(*this).range;
  if (inside.attempt != nullptr) {
    return inside.attempt->scan(table, cursor, count,
                                [&](std::string_view key, const value::Cell& cell) {
                                  if (!served.has_key(key) || inside.is_hidden(table, cell.end()))
                                    return;
                                  each(key, view_of(cell, inside.copies));
                                });
  }
  const store::Reading& reading = *inside.reading;
  const store::Table* const at = reading.table(table);
  if (at == nullptr) return 0;
  if (served != kAllSlots || inside.hides_expired_keys()) {
    return reading.scan(*at, cursor, count, [&](const store::Entry& entry) {
      if (!served.has_key(entry.key()) || inside.is_hidden(table, entry.end())) return;
      each(entry.key(), view_of(entry, inside.copies));
    });
  }
  return reading.scan(*at, cursor, count, [&](const store::Entry& entry) {
    each(entry.key(), view_of(entry, inside.copies));
  });
}

Status Moment::for_each(
    std::string_view table,
    const std::function<Status(std::string_view key, const View& view)>& each) const {
  if (!each) return Status::invalid("the function is empty; pass one");
  constexpr size_t kKeysPerScan = 256;
  Status status;
  uint64_t cursor = 0;
  do {
    cursor = scan_all(table, cursor, kKeysPerScan, [&](std::string_view key, const View& view) {
      if (status.ok()) status = each(key, view);
    });
  } while (cursor != 0 && status.ok());
  return status;
}

void Moment::tables(const std::function<void(std::string_view name)>& each) const {
  Inside::of(*this).reading->tables([&each](const store::Table& table) { each(table.name()); });
}

uint64_t Moment::last_change(std::string_view table, std::string_view key) const {
  return machine::last_change(*Inside::of(*this).reading, table, key).value;
}
uint64_t Moment::last_change(std::string_view table) const {
  return machine::last_change(*Inside::of(*this).reading, table).value;
}

uint64_t Moment::revision() const {
  return Inside::of(*this).reading->revision().value;
}

void count_use(const store::Reading& reading, std::string_view table, uint64_t hash) {
  // The revision keeps short-lived threads from all drawing the same numbers.
  static constinit thread_local uint64_t draws = 0;
  const uint64_t chance = mix64(++draws + (reading.revision().value << 32U));
  reading.store().usage().on_read(table, hash, static_cast<uint32_t>(chance));
}

[[gnu::flatten]] bool peek_hashed(const Moment& moment, std::string_view table,
                                  const HashedKeys& hashed, std::span<View> views) {
  const auto& inside = MomentAccess::inside(moment);
  const store::Reading& reading = *inside.reading;
  if (&reading.store() != &hashed.store) return false;
  const store::Table* const at = reading.table(table);
  for (size_t i = 0; i < hashed.keys.size(); ++i) {
    const store::Entry* const entry =
        at == nullptr ? nullptr : reading.find(*at, {hashed.keys[i], hashed.hashes[i]});
    // In place: copying a View that was just made waits for its stores.
    new (&views[i]) View(entry == nullptr ? View() : view_of(*entry, inside.copies));
  }
  return true;
}

bool has_data(const Moment& moment) {
  return MomentAccess::inside(moment).reading->store().has_data();
}

Status no_data_status() {
  return store::no_data();
}

std::optional<Found> find_user_row(const Moment& moment, std::string_view name) {
  const store::Reading& reading = *MomentAccess::inside(moment).reading;
  const auto* const logged = reading.store().logged_users().find(name, reading.revision());
  if (logged == nullptr) return moment.get(kUsersTable, name);
  if (!*logged) return std::nullopt;
  return Found{.value = **logged, .revision = UINT64_MAX};
}

ServedSlots served_slots(const Moment& moment) {
  const auto& inside = MomentAccess::inside(moment);
  return inside.attempt != nullptr ? inside.attempt->served()
                                   : inside.reading->store().served_slots();
}

ShardTable read_shard_table(const Moment& moment) {
  return machine::shard_table_of(*MomentAccess::inside(moment).reading);
}

bool has_unserved_key(const Attempt& attempt) {
  return MomentAccess::inside(attempt).attempt->has_unserved_key();
}

std::optional<LargeString> find_large_string(const Moment& moment, std::string_view table,
                                             std::string_view key) {
  const auto& inside = MomentAccess::inside(moment);
  const store::Entry* const entry = inside.attempt == nullptr ? inside.find(table, key) : nullptr;
  store::LargeValue* const large = entry == nullptr ? nullptr : entry->large();
  if (large == nullptr) return std::nullopt;
  return LargeString{large->bytes, large->cardinality};
}

uint64_t scan_cursor_at(const Moment& moment, std::string_view key) {
  return MomentAccess::inside(moment).reading->store().key(key).hash;
}

uint64_t scan_position(const Moment& moment, std::string_view key) {
  return store::reversed(scan_cursor_at(moment, key));
}

std::optional<uint64_t> known_table_size(const Moment& moment, std::string_view table) {
  const store::Reading& reading = *MomentAccess::inside(moment).reading;
  if (!reading.store().has_data()) return std::nullopt;
  const store::Table* const stored = reading.table(table);
  return stored == nullptr ? 0 : reading.size(*stored);
}

bool is_new_cluster(const Moment& moment) {
  const store::Reading& reading = *MomentAccess::inside(moment).reading;
  return reading.store().has_data() && !machine::has_writes_outside(reading, kBootstrapTable);
}

std::optional<std::string_view> sample_key(const Moment& moment, std::string_view table,
                                           uint64_t chance) {
  const auto& inside = MomentAccess::inside(moment);
  if (inside.attempt != nullptr) return std::nullopt;
  const store::Table* const stored = inside.reading->table(table);
  const store::Entry* const entry =
      stored == nullptr ? nullptr : inside.reading->sample(*stored, chance);
  if (entry == nullptr || !served_slots(moment).range.has_key(entry->key())) return std::nullopt;
  if (inside.is_hidden(table, entry->end())) return std::nullopt;
  return entry->key();
}

size_t work_of_edits(const Attempt& attempt) {
  return MomentAccess::inside(attempt).attempt->work_bytes();
}

int64_t Detail::cluster_time_ms(const Moment& moment) {
  const Moment::Inside& inside = Moment::Inside::of(moment);
  return static_cast<int64_t>(inside.attempt == nullptr ? inside.slot.time_now()
                                                        : inside.attempt->now().elapsed);
}

void Detail::drop_copies(Moment& moment) {
  Moment::Inside::of(moment).copies.clear();
}

void Detail::keep_long(Moment& moment) {
  Moment::Inside::of(moment).reading->keep_long();
}

}  // namespace ram
