#include "resp/push/cached_keys.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/limits.h"

namespace ram::resp {
namespace {

// The approximate size of an entry without its name and clients.
constexpr size_t kEntryBytes = 200;
// A key with more readers is evicted, because most of them have disconnected.
constexpr size_t kReadersMax = 4 * kClientsDefault;

}  // namespace

std::string_view CachedKeys::name_of(std::string_view table, std::string_view key) {
  return name_.assign(1, static_cast<char>(table.size())).append(table).append(key);
}

size_t CachedKeys::bytes_of(const Entry& entry) {
  return kEntryBytes + entry.name.size() + entry.clients.size() * sizeof(uint64_t);
}

void CachedKeys::note(std::string_view table, std::string_view key, uint64_t client) {
  const std::string_view name = name_of(table, key);
  auto found = by_name_.find(name);
  if (found == by_name_.end()) {
    entries_.push_back({std::string(name), {}});
    found = by_name_.emplace(entries_.back().name, std::prev(entries_.end())).first;
    bytes_ += bytes_of(entries_.back());
  }
  std::vector<uint64_t>& clients = found->second->clients;
  const auto place = std::ranges::lower_bound(clients, client);
  if (place != clients.end() && *place == client) return;
  clients.insert(place, client);
  bytes_ += sizeof client;
  if (clients.size() > kReadersMax) entries_.splice(entries_.begin(), entries_, found->second);
}

std::span<const uint64_t> CachedKeys::readers(std::string_view table, std::string_view key) {
  if (entries_.empty()) return {};
  const auto found = by_name_.find(name_of(table, key));
  return found == by_name_.end() ? std::span<const uint64_t>() : found->second->clients;
}

std::vector<uint64_t> CachedKeys::take(std::string_view table, std::string_view key) {
  if (entries_.empty()) return {};
  const auto found = by_name_.find(name_of(table, key));
  return found == by_name_.end() ? std::vector<uint64_t>() : remove(found->second);
}

std::optional<CachedKeys::Evicted> CachedKeys::evict() {
  if (entries_.empty()) return std::nullopt;
  const bool is_full = bytes_ > bytes_max_ || (keys_max_ != 0 && entries_.size() > keys_max_);
  if (!is_full && entries_.front().clients.size() <= kReadersMax) return std::nullopt;
  const std::string& name = entries_.front().name;
  const size_t table_bytes = static_cast<unsigned char>(name.front());
  Evicted evicted{name.substr(1, table_bytes), name.substr(1 + table_bytes), {}};
  evicted.clients = remove(entries_.begin());
  return evicted;
}

std::vector<uint64_t> CachedKeys::remove(Entries::iterator entry) {
  bytes_ -= bytes_of(*entry);
  by_name_.erase(entry->name);
  std::vector<uint64_t> clients = std::move(entry->clients);
  entries_.erase(entry);
  return clients;
}

void CachedKeys::clear() {
  by_name_.clear();
  entries_.clear();
  bytes_ = 0;
}

}  // namespace ram::resp
