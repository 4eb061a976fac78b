// Collection: what the handles of hashes, sets, sorted sets and lists have in common.
//
// A handle names a key. The key is created by the first write, and erased with its last element.
// Table::erase, expire, contains and watch work on a collection as on any key.
//
// Calls block, call back and fail like those of Table. They also fail with kInvalid, not applied,
// if the key holds another kind. Writes take the TTL and the owner of their WriteOptions; without
// them, the key keeps its TTL.
//
// Thread-safe. A handle may outlive its Node: calls then fail with kUnavailable.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "ram/export.h"
#include "ram/fallible.h"
#include "ram/options.h"
#include "ram/status.h"
#include "ram/table.h"
#include "ram/view.h"

namespace ram {

class RAM_EXPORT Collection {
 public:
  // The number of elements; 0 if the key is absent.
  Result<uint64_t> size(ReadOptions options = {}) const;
  void size(ReadOptions options, Callback<Result<uint64_t>> callback) const;

  // Calls `look` once, in this thread, with a linearizable view of the collection. That allows
  // several lookups in one state, and iteration without a copy. Keep it short, like a Moment.
  // If `look` returns an error (a Status or a Result<T>), so does this call.
  Status read(const Fallible<const View&>& look, ReadOptions options = {}) const;

  const Table& table() const { return table_; }
  const std::string& key() const { return key_; }
  Kind kind() const { return kind_; }

 protected:
  Collection(Table table, std::string_view key, Kind kind)
      : table_(std::move(table)), key_(key), kind_(kind) {}

 private:
  Table table_;
  std::string key_;
  Kind kind_;
};

}  // namespace ram
