// Who watches what: finds those whom a change concerns without looking at the others.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "ram/change.h"

namespace ram::changes {

struct Topic {
  std::optional<std::string> table;  // none: all
  std::string key;                   // that one, or what it begins with
  bool is_prefix = true;

  bool covers(const Change& change) const {
    if (!table) return true;
    if (*table != change.table) return false;
    return change.cause == Cause::kCleared ||
           (is_prefix ? change.key.starts_with(key) : change.key == key);
  }
};

// Somebody who watches; see watches.cc.
struct Ear;

class Index {
 public:
  void add(const Topic& topic, std::shared_ptr<Ear> ear);
  void remove(const Topic& topic, const Ear& ear);
  // What `other` has, too.
  void merge(Index other);

  bool is_empty() const { return size_ == 0; }
  void for_each(FunctionRef<void(Ear& ear)> call) const;
  // Of those who watch what `change` changes. All of its table, if that was cleared.
  void for_each(const Change& change, FunctionRef<void(Ear& ear)> call) const;

 private:
  using Ears = std::vector<std::shared_ptr<Ear>>;
  using Names = std::map<std::string, Ears, std::less<>>;
  struct Table {
    Names keys;
    Names prefixes;
  };

  std::map<std::string, Table, std::less<>> tables_;
  Ears of_all_;
  size_t size_ = 0;
};

}  // namespace ram::changes
