// An index of watches by topic. It finds the watches that match a change without visiting the
// others.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/function_ref.h"
#include "ram/change.h"

namespace ram::changes {

struct Topic {
  std::optional<std::string> table;  // nullopt: all tables
  std::string key;                   // an exact key or a prefix
  bool is_prefix = true;

  bool covers(const Change& change) const {
    if (!table) return true;
    if (*table != change.table) return false;
    return change.cause == Cause::kCleared ||
           (is_prefix ? change.key.starts_with(key) : change.key == key);
  }
};

// One watcher; see watches.cc.
struct Watcher;

class Index {
 public:
  Index() = default;
  Index(Index&&) = default;
  Index& operator=(Index&&) = default;

  void add(const Topic& topic, std::shared_ptr<Watcher> watcher);
  void remove(const Topic& topic, const Watcher& watcher);
  // Adds the watches of `other`.
  void merge(Index other);

  bool is_empty() const { return entries_.empty(); }
  void for_each(FunctionRef<void(Watcher& watcher)> call) const;
  // Calls `call` for each watch that matches `change`. Clearing a table matches all watches of that
  // table.
  void for_each(const Change& change, FunctionRef<void(Watcher& watcher)> call) const;

 private:
  using Watchers = std::list<std::shared_ptr<Watcher>>;
  using Names = std::map<std::string, Watchers, std::less<>>;
  struct Table {
    Names keys;
    Names prefixes;
  };

  std::map<std::string, Table, std::less<>> tables_;
  Watchers of_all_;
  // So that a removal does not search the thousands that may watch one key.
  std::unordered_map<const Watcher*, Watchers::iterator> entries_;
};

}  // namespace ram::changes
