// Hash: a key that holds fields with values. Changing one field costs one field, however large the
// hash is.
//
//   ram::Hash bob = node.table("users").hash("bob");
//   ram::Result<bool> is_new = bob.set("name", "Bob");
//   ram::Result<int64_t> visits = bob.add("visits", 1);
//   ram::Result<std::optional<std::string>> name = bob.get("name");
//   bob.set_expiring("code", "1234", ram::Ttl(5min));
//
// ram/collection.h has the rules for errors, TTLs and threads. A call on one field is O(log n).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ram/batch.h"
#include "ram/collection.h"
#include "ram/export.h"
#include "ram/until.h"

namespace ram {

// A field and its value.
using Field = std::pair<std::string_view, std::string_view>;

class RAM_EXPORT Hash : public Collection {
 public:
  using Fields = std::map<std::string, std::string>;

  Result<std::optional<std::string>> get(std::string_view field, ReadOptions options = {}) const;
  void get(std::string_view field, ReadOptions options,
           Callback<Result<std::optional<std::string>>> callback) const;

  Result<bool> contains(std::string_view field, ReadOptions options = {}) const;
  void contains(std::string_view field, ReadOptions options, Callback<Result<bool>> callback) const;

  // A copy of all fields. It has no callback form, because a large copy would hold up the node.
  Result<Fields> get_all(ReadOptions options = {}) const;

  // Returns whether the field is new.
  Result<bool> set(std::string_view field, std::string_view value, WriteOptions options = {});
  void set(std::string_view field, std::string_view value, WriteOptions options,
           Callback<Result<bool>> callback);
  // Sets all of `fields` atomically. Returns how many are new.
  Result<uint64_t> set_all(std::span<const Field> fields, WriteOptions options = {});
  void set_all(std::span<const Field> fields, WriteOptions options,
               Callback<Result<uint64_t>> callback);

  // Sets the field only if it is absent. Returns whether it did.
  Result<bool> insert(std::string_view field, std::string_view value, WriteOptions options = {});
  void insert(std::string_view field, std::string_view value, WriteOptions options,
              Callback<Result<bool>> callback);

  // Adds `delta` to the decimal number in the field, which is 0 if absent. Returns the sum.
  // kInvalid: the value or the sum is not a signed 64-bit integer.
  Result<int64_t> add(std::string_view field, int64_t delta, WriteOptions options = {});
  void add(std::string_view field, int64_t delta, WriteOptions options,
           Callback<Result<int64_t>> callback);

  // Returns whether the field existed.
  Result<bool> erase(std::string_view field, WriteOptions options = {});
  void erase(std::string_view field, WriteOptions options, Callback<Result<bool>> callback);

  // Erases the field and returns its value.
  Result<std::optional<std::string>> take(std::string_view field, WriteOptions options = {});
  void take(std::string_view field, WriteOptions options,
            Callback<Result<std::optional<std::string>>> callback);

  // A field can have its own TTL. set() removes it, and add() keeps it. A TTL in WriteOptions is
  // always that of the whole key.
  //
  // Sets the field and its TTL. Returns whether the field is new.
  Result<bool> set_expiring(std::string_view field, std::string_view value, Until end,
                            WriteOptions options = {});
  void set_expiring(std::string_view field, std::string_view value, Until end, WriteOptions options,
                    Callback<Result<bool>> callback);
  // These set or remove the TTL of a field, and return whether it exists. A time in the past erases
  // the field.
  Result<bool> expire(std::string_view field, Until end, WriteOptions options = {});
  void expire(std::string_view field, Until end, WriteOptions options,
              Callback<Result<bool>> callback);
  Result<bool> persist(std::string_view field, WriteOptions options = {});
  void persist(std::string_view field, WriteOptions options, Callback<Result<bool>> callback);
  // kForever if the field has no TTL; nullopt if the field is absent.
  Result<std::optional<std::chrono::nanoseconds>> time_to_live(std::string_view field,
                                                               ReadOptions options = {}) const;
  void time_to_live(std::string_view field, ReadOptions options,
                    Callback<Result<std::optional<std::chrono::nanoseconds>>> callback) const;

  // For several fields, use read() and Batch::hash().
  void get(detail::TwoLiterals, ReadOptions = {}) const = delete;
  void erase(detail::TwoLiterals, WriteOptions = {}, Callback<Result<bool>> = {}) = delete;

 private:
  friend class Table;
  Hash(Table table, std::string_view key) : Collection(std::move(table), key, Kind::kHash) {}
};

// The result of Batch::hash(). Each call adds one edit, and returns the batch. If the key holds
// another kind, the outcome is kWrongKind. It refers to the batch and to the names that it was
// given.
class RAM_EXPORT HashEdits {
 public:
  // Answer: number, how many fields are new.
  Batch& set(std::string_view field, std::string_view value);
  Batch& set_all(std::span<const Field> fields);
  // Sets the field only if it is absent. Answer: number, 1 if it did.
  Batch& insert(std::string_view field, std::string_view value);
  // As Batch::add(), for a field. Answer: number, the sum.
  Batch& add(std::string_view field, int64_t delta);
  // Answer: number, how many of the fields existed.
  Batch& erase(std::string_view field);
  Batch& erase_all(std::span<const std::string_view> fields);
  // Erases. Answer: a list (elements_of) with the value of each field, if it had one.
  Batch& take(std::span<const std::string_view> fields);
  // Sets the field and its TTL. Answer: number, 1 if the field is new.
  Batch& set_expiring(std::string_view field, std::string_view value, Until end);
  // These set or remove the TTL of a field. Answer: a list with one number, as in HEXPIRE and
  // HPERSIST: 1 if it did, 2 if the time is past and the field was erased, 0 if `rule` prevented
  // it, -1 if there was no TTL to remove, and -2 if the field is absent.
  Batch& expire(std::string_view field, Until end, EndRule rule = EndRule::kAlways);
  Batch& persist(std::string_view field);

 private:
  friend class Batch;
  HashEdits(Batch& batch, std::string_view table, std::string_view key)
      : batch_(batch), table_(table), key_(key) {}

  Batch& batch_;
  std::string_view table_;
  std::string_view key_;
};

}  // namespace ram
