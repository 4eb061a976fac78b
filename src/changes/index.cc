#include "changes/index.h"

#include <utility>

#include "base/prefixes.h"

namespace ram::changes {
namespace {

template <class Watchers>
void call_each(const Watchers& watchers, FunctionRef<void(Watcher& watcher)> call) {
  for (const auto& watcher : watchers) call(*watcher);
}

template <class Names>
void call_all(const Names& names, FunctionRef<void(Watcher& watcher)> call) {
  for (const auto& [name, watchers] : names) call_each(watchers, call);
}

template <class Names>
void merge_names(Names& into, Names from) {
  into.merge(from);  // entries that are in both stay in `from`
  for (auto& [name, watchers] : from) {
    auto& ours = into.find(name)->second;
    ours.splice(ours.end(), watchers);
  }
}

}  // namespace

void Index::add(const Topic& topic, std::shared_ptr<Watcher> watcher) {
  Watchers* watchers = &of_all_;
  if (topic.table) {
    Table& table = tables_[*topic.table];
    watchers = &(topic.is_prefix ? table.prefixes : table.keys)[topic.key];
  }
  const Watcher* const address = watcher.get();
  entries_.emplace(address, watchers->insert(watchers->end(), std::move(watcher)));
}

void Index::remove(const Topic& topic, const Watcher& watcher) {
  const auto entry = entries_.extract(&watcher);
  if (entry.empty()) return;
  const std::shared_ptr<Watcher> kept = *entry.mapped();  // `topic` may be a part of it
  if (!topic.table) {
    of_all_.erase(entry.mapped());
    return;
  }
  const auto table = tables_.find(*topic.table);
  Names& names = topic.is_prefix ? table->second.prefixes : table->second.keys;
  const auto found = names.find(topic.key);
  found->second.erase(entry.mapped());
  if (found->second.empty()) names.erase(found);
  if (table->second.keys.empty() && table->second.prefixes.empty()) tables_.erase(table);
}

void Index::merge(Index other) {
  entries_.merge(other.entries_);
  of_all_.splice(of_all_.end(), other.of_all_);
  for (auto& [name, theirs] : other.tables_) {
    Table& ours = tables_[name];
    merge_names(ours.keys, std::move(theirs.keys));
    merge_names(ours.prefixes, std::move(theirs.prefixes));
  }
}

void Index::for_each(FunctionRef<void(Watcher& watcher)> call) const {
  call_each(of_all_, call);
  for (const auto& [name, table] : tables_) {
    call_all(table.keys, call);
    call_all(table.prefixes, call);
  }
}

void Index::for_each(const Change& change, FunctionRef<void(Watcher& watcher)> call) const {
  call_each(of_all_, call);
  const auto table = tables_.find(change.table);
  if (table == tables_.end()) return;
  const auto& [keys, prefixes] = table->second;
  if (change.cause == Cause::kCleared) {
    call_all(keys, call);
    call_all(prefixes, call);
    return;
  }
  if (const auto found = keys.find(change.key); found != keys.end()) call_each(found->second, call);
  for_each_prefix(prefixes, change.key,
                  [&](const Watchers& watchers) { call_each(watchers, call); });
}

}  // namespace ram::changes
