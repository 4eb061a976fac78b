#include "resp/push/cached_keys.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/limits.h"
#include "base/prefixes.h"

namespace ram::resp {
namespace {

// What an entry, and news, take beside their names, about.
constexpr size_t kEntryBytes = 200;
// Of one key; most of them are gone then.
constexpr size_t kReadersMax = 4 * kClientsMax;

}  // namespace

std::string CachedKeys::name_of(std::string_view table, std::string_view key) {
  std::string name;
  name.reserve(1 + table.size() + key.size());
  name.push_back(static_cast<char>(table.size()));
  return name.append(table).append(key);
}

size_t CachedKeys::bytes_of(const Entry& entry) {
  return kEntryBytes + entry.name.size() + entry.clients.size() * sizeof(uint64_t);
}

void CachedKeys::close() {
  const std::lock_guard lock(mutex_);
  wake_ = nullptr;
}

// ---- tracked reads ----

void CachedKeys::note(std::string_view table, std::string_view key, uint64_t client) {
  std::string name = name_of(table, key);
  const std::lock_guard lock(mutex_);
  if (const auto found = by_name_.find(name);
      found != by_name_.end() && found->second->clients.size() >= kReadersMax) {
    tell([&] { add(take(found->second)); });
  }
  std::vector<uint64_t>& clients = find_or_add(std::move(name))->clients;
  const auto place = std::ranges::lower_bound(clients, client);
  if (place != clients.end() && *place == client) return;
  clients.insert(place, client);
  bytes_ += sizeof client;
  shrink();
}

// Requires: the lock, as all that follow but those that take it.
CachedKeys::Entries::iterator CachedKeys::find_or_add(std::string name) {
  if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
  entries_.push_back({std::move(name), {}});
  const auto added = std::prev(entries_.end());
  by_name_.emplace(added->name, added);
  bytes_ += bytes_of(*added);
  return added;
}

void CachedKeys::shrink() {
  const auto is_too_much = [this] {
    return bytes_ > bytes_max_ || (keys_max_ != 0 && entries_.size() > keys_max_);
  };
  if (!is_too_much()) return;
  tell([&] {
    while (is_too_much()) add(take(entries_.begin()));
  });
}

CachedKeys::Stale CachedKeys::take(Entries::iterator entry) {
  bytes_ -= bytes_of(*entry);
  by_name_.erase(entry->name);
  const std::string_view name = entry->name;
  const size_t table = static_cast<unsigned char>(name.front());
  Stale stale;
  stale.table = name.substr(1, table);
  stale.key = name.substr(1 + table);
  stale.clients = std::move(entry->clients);
  entries_.erase(entry);
  return stale;
}

void CachedKeys::follow(std::string_view prefix, int by) {
  const std::lock_guard lock(mutex_);
  if (by > 0) {
    ++prefixes_[std::string(prefix)];
  } else if (const auto found = prefixes_.find(prefix); --found->second == 0) {
    prefixes_.erase(found);
  }
}

bool CachedKeys::is_followed(std::string_view key) const {
  bool is_followed = false;
  for_each_prefix(prefixes_, key, [&](size_t) { is_followed = true; });
  return is_followed;
}

void CachedKeys::forget() {
  by_name_.clear();
  entries_.clear();
  bytes_ = 0;
}

void CachedKeys::clear() {
  const std::lock_guard lock(mutex_);
  forget();
  news_ = {};
  news_bytes_ = 0;
}

size_t CachedKeys::size() const {
  const std::lock_guard lock(mutex_);
  return entries_.size();
}

size_t CachedKeys::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

void CachedKeys::set_max(size_t keys, size_t bytes) {
  const std::lock_guard lock(mutex_);
  keys_max_ = keys;
  bytes_max_ = bytes;
  shrink();
}

// ---- what changes ----

template <class Work>
void CachedKeys::tell(Work work) {
  const bool had_some = news_.is_all || !news_.stale.empty();
  work();
  if (!had_some && wake_) wake_();
}

void CachedKeys::add(Stale stale) {
  news_bytes_ += kEntryBytes + stale.key.size() + stale.clients.size() * sizeof(uint64_t);
  news_.stale.push_back(std::move(stale));
  if (news_bytes_ <= kNewsBytesMax) return;
  forget();
  news_.is_all = true;
  news_.stale = {};
  news_bytes_ = 0;
}

void CachedKeys::hear(const Result<Change>& heard) {
  if (!heard.ok() || heard->cause == Cause::kCleared) return give_up_all(heard.status());
  const std::string name = name_of(heard->table, heard->key);
  const std::lock_guard lock(mutex_);
  const auto found = by_name_.find(name);
  if (found == by_name_.end() && !is_followed(heard->key)) return;
  tell([&] {
    Stale stale;
    if (found != by_name_.end()) {
      stale = take(found->second);
    } else {
      stale.table = heard->table;
      stale.key = heard->key;
    }
    stale.revision = heard->place.revision;
    stale.is_there = heard->cause == Cause::kPut || heard->cause == Cause::kEdited;
    add(std::move(stale));
  });
}

void CachedKeys::give_up_all(const Status& ended) {
  const std::lock_guard lock(mutex_);
  tell([&] {
    forget();
    news_.is_all = true;
    news_.stale = {};
    news_bytes_ = 0;
    if (!ended.ok()) news_.ended = ended;
  });
}

CachedKeys::News CachedKeys::take_news() {
  const std::lock_guard lock(mutex_);
  news_bytes_ = 0;
  return std::exchange(news_, {});
}

}  // namespace ram::resp
