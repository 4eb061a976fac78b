// Finds the keys of a command that are past their deadline, so that their removal can be logged
// ahead of the command. The leader removes all expired keys in rounds (expiry.h), which can take
// seconds when very many expire at once.
//
// The removal is the usual `expire` operation, which the leader's stamp decides. A wrong estimate
// of the time here costs a log entry, and never removes a key early.
//
// The same goes for hash fields. A command that names fields has only those removed. One that reads
// a whole hash gets one bounded removal, and its caller checks again after that.
//
// Any thread. It holds a Reading, so keep it short-lived. Use it only if
// StoreSlot::is_expiry_near().
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_time.h"
#include "node/expiry/removal_records.h"
#include "store/reading.h"
#include "store/store_slot.h"

namespace ram::node {

// The fields of a hash on which a read depends, or nullopt for all fields.
using ReadFields = std::optional<std::span<const std::string_view>>;

class OverdueKeys {
 public:
  // `age` is how long ago the command began. Keys that have expired since then may stay.
  explicit OverdueKeys(const store::StoreSlot& slot, Duration age = {});

  // For a read. Returns whether the key is overdue, or one of `fields` if it holds a hash.
  bool check(std::string_view table, std::string_view key, ReadFields fields = std::nullopt);
  // Whether the last check has found a hash with any overdue field.
  bool has_found_overdue_hash() const { return has_found_overdue_hash_; }
  // Checks each key that the transaction names, unless it only expires that key.
  void check_transaction(std::string_view transaction);

  // Returns the transactions that remove the overdue keys and fields, if there are any.
  std::vector<std::string> take_removals() { return removals_.take(); }

  // Set it while other removals are in flight. Then check() skips a hash whose overdue fields
  // fill a whole removal. Many readers of one large hash would otherwise fill the log together.
  bool skips_backlogs = false;

 private:
  // Null if neither the key nor a field is overdue. Adds the removal of an overdue key.
  const store::Entry* check_key(std::string_view table, std::string_view key);
  bool is_overdue(const store::Entry& entry) const {
    return entry.ends() && entry.end()->at < now_;
  }
  // For an operation that depends only on whether the key exists.
  void check_existence(std::string_view table, std::string_view key);
  void check_operation(const value::Operation& operation);
  bool check_fields(std::string_view table, const store::Entry& hash,
                    std::span<const std::string_view> fields);

  const store::Reading reading_;
  const ElapsedMs now_;
  const store::Entry* last_ = nullptr;  // a key's condition and its edit often follow each other
  bool has_found_overdue_hash_ = false;
  RemovalRecords removals_;
};

}  // namespace ram::node
