#include "resp/session/dump_rows.h"

#include <algorithm>

#include "access/users.h"
#include "value/collections/views.h"
#include "value/keys/key_events.h"
#include "value/tables/function_tables.h"
#include "value/tables/ordered_tables.h"
#include "value/tables/owned_rows.h"

namespace ram::resp {
namespace {

// How far cluster time may fall behind the wall clock before a deadline is counted anew. It stands
// still while all nodes are down.
constexpr int64_t kStoodStillMs = 1'000;

}  // namespace

bool DumpRows::write(const value::FrozenKey& row, size_t bytes) {
  if (value::is_owned_table(row.table)) {
    Revision& newest = ephemeral_[row.key];
    newest = std::max(newest, row.revision);
  } else if (row.table == value::kKeyOrdersTable) {
    text_.declare_ordered(row.key);
  } else if (row.table == value::kLibrariesTable) {
    text_.function_library(row.bytes());
  } else if (row.table == value::kSettingsTable) {
    text_.setting(row.key, row.bytes());
  } else if (row.table == access::kUsersTable) {
    text_.user(row.key, rules_of(row));
  } else if (options_.slots.has_key(row.key) && !is_ephemeral(row)) {
    if (std::exchange(table_, row.table) != row.table) text_.table(row.table);
    if (row.kind != Kind::kString) return write_collection(row, bytes);
    std::string pages;
    if (!row.tree.empty()) value::Views::of(row.kind, row.tree).append_to(pages);
    text_.string(row.key, row.tree.empty() ? row.bytes() : pages, deadline_of(row));
  }
  return true;
}

bool DumpRows::write_collection(const value::FrozenKey& key, size_t bytes) {
  if (sink_ == nullptr) sink_ = &text_.begin_collection(key.key);
  const View view = key.tree.empty() ? value::Views::of(key.kind, key.bytes())
                                     : value::Views::of(key.kind, key.tree);
  export_.wall_time_of = [this](const End& end) { return deadline_of(end); };
  if (!export_.advance(view, *sink_, [&] { return text_.bytes() < bytes; })) return false;
  text_.end_collection(deadline_of(key));
  sink_ = nullptr;
  export_ = {};
  return true;
}

// Such a key has no owner where the dump is loaded, so a lock would stay for ever.
bool DumpRows::is_ephemeral(const value::FrozenKey& key) const {
  if (ephemeral_.empty()) return false;
  const auto row = ephemeral_.find(value::owned_row(key.table, key.key));
  return row != ephemeral_.end() && row->second == key.revision;
}

DumpText::Deadline DumpRows::deadline_of(const value::FrozenKey& key) const {
  return key.end ? DumpText::Deadline(deadline_of(*key.end)) : std::nullopt;
}

// The wall-clock time that was asked for, or a later one if cluster time has stood still.
int64_t DumpRows::deadline_of(const End& end) const {
  const Now now = options_.now();
  const auto at = static_cast<int64_t>(end.wall);
  const auto wall = static_cast<int64_t>(now.wall);
  const int64_t left = static_cast<int64_t>(end.at) - now.cluster_time_ms;
  const int64_t left_until = wall + std::clamp<int64_t>(left, 1, INT64_MAX - wall);
  return left_until - kStoodStillMs > at ? left_until : at;
}

std::string DumpRows::rules_of(const value::FrozenKey& user) const {
  access::Rules stored = access::Account::read(user.bytes()).rules;
  // The file's passwords stay out: once restored as rules, editing the file would not revoke them.
  if (user.key == access::kDefaultUser && options_.has_password_file) {
    stored.needs_no_password = false;
  }
  return stored.text();
}

}  // namespace ram::resp
