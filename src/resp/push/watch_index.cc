#include "resp/push/watch_index.h"

#include "base/prefixes.h"

namespace ram::resp {

void WatchIndex::add(uint64_t client, Entry entry) {
  const Watched& watched = entry.watch->first;
  Table& table = tables_[watched.table];
  (watched.is_prefix ? table.prefixes : table.keys)[watched.key].emplace(client, entry);
}

void WatchIndex::remove(uint64_t client, const Watched& watched) {
  const auto table = tables_.find(watched.table);
  Names& names = watched.is_prefix ? table->second.prefixes : table->second.keys;
  const auto name = names.find(watched.key);
  name->second.erase(client);
  if (name->second.empty()) names.erase(name);
  if (table->second.keys.empty() && table->second.prefixes.empty()) tables_.erase(table);
}

void WatchIndex::for_each(const Change& change, FunctionRef<void(const Entry&)> each) const {
  const auto table = tables_.find(change.table);
  if (table == tables_.end()) return;
  const auto visit = [&each](const Entries& entries) {
    for (const auto& [client, entry] : entries) each(entry);
  };
  const auto& [keys, prefixes] = table->second;
  if (change.cause == Cause::kCleared) {
    for (const auto& [name, entries] : keys) visit(entries);
    for (const auto& [name, entries] : prefixes) visit(entries);
    return;
  }
  if (const auto found = keys.find(change.key); found != keys.end()) visit(found->second);
  for_each_prefix(prefixes, change.key, visit);
}

}  // namespace ram::resp
