// Set: a handle to a key that holds distinct strings, its members.
//
//   ram::Set online = node.table("users").set("online");
//   ram::Result<bool> is_new = online.add("bob");
//   ram::Result<bool> is_online = online.contains("alice");
//
// Each call costs O(log n) for each member that it names or returns. ram/collection.h has the rules
// that all handles share, and size() and read().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/batch.h"
#include "ram/collection.h"
#include "ram/export.h"

namespace ram {

class RAM_EXPORT Set : public Collection {
 public:
  Result<bool> contains(std::string_view member, ReadOptions options = {}) const;
  void contains(std::string_view member, ReadOptions options,
                Callback<Result<bool>> callback) const;
  // A copy of all members, in no particular order. It has no callback form, since a large copy
  // would hold up the node.
  Result<std::vector<std::string>> members(ReadOptions options = {}) const;

  // Returns whether the member is new.
  Result<bool> add(std::string_view member, WriteOptions options = {});
  void add(std::string_view member, WriteOptions options, Callback<Result<bool>> callback);
  // Returns whether the member existed.
  Result<bool> erase(std::string_view member, WriteOptions options = {});
  void erase(std::string_view member, WriteOptions options, Callback<Result<bool>> callback);
  // Removes a random member and returns it; nullopt if there is none.
  Result<std::optional<std::string>> pop(WriteOptions options = {});
  void pop(WriteOptions options, Callback<Result<std::optional<std::string>>> callback);

  // For several members, use Batch::set().
  void add(detail::TwoLiterals, WriteOptions = {}, Callback<Result<bool>> = {}) = delete;
  void erase(detail::TwoLiterals, WriteOptions = {}, Callback<Result<bool>> = {}) = delete;

 private:
  friend class Table;
  Set(Table table, std::string_view key) : Collection(std::move(table), key, Kind::kSet) {}
};

// The edits of one set in a Batch. It borrows the batch and the names: use it at once.
class RAM_EXPORT SetEdits {
 public:
  // Answer: number, how many members are new.
  Batch& add(std::string_view member);
  Batch& add_all(const std::vector<std::string_view>& members);
  // Answer: number, 1 if the member existed.
  Batch& erase(std::string_view member);
  // Removes up to `count` random members. Answer: a list of them, for elements_of().
  Batch& pop(uint64_t count = 1);

 private:
  friend class Batch;
  SetEdits(Batch& batch, std::string_view table, std::string_view key)
      : batch_(batch), table_(table), key_(key) {}

  Batch& batch_;
  std::string_view table_;
  std::string_view key_;
};

}  // namespace ram
