// Builds a collection that is too large for one transaction under a hidden key, and then moves it
// to its key (value/staged_values.h).
//
// Runs on a worker thread, which commits the parts (exec/staged_upload.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "ram/batch.h"
#include "resp/registry/command.h"

namespace ram::resp {

// The size of some edits, in the two measures that limit a transaction.
struct EditSize {
  uint64_t parts = 0;  // as kTransactionParts counts them
  size_t bytes = 0;

  void add(const EditSize& more) {
    parts += more.parts;
    bytes += more.bytes;
  }
  // A node takes about 15 ms to apply a part of this size.
  bool fills_a_part() const { return parts >= 48'000 || bytes >= (size_t{2} << 20); }
  // Whether they fit into a transaction, after the edits of `attempt` if that is not null.
  bool fits(const Attempt* attempt) const;
};

class StagedValue {
 public:
  // `is_computed`: the attempt builds the value too, so that later commands can read it.
  StagedValue(UpdateCall& call, bool is_computed);

  // The edits of the next part go into part(), and name key() in value::kStagedTable.
  std::string_view key() const { return key_; }
  Batch& part() { return part_; }
  // Returns false if an edit has failed. If the reason is a limit, it sets the call's over_limit.
  bool finish_part();

  // Adds the edits that replace `to` with the value, without a TTL.
  void move_to(Batch& batch, std::string_view table, std::string_view to,
               std::string_view event) const;

 private:
  UpdateCall& call_;
  const bool is_computed_;
  const std::string key_;
  Batch part_;
  bool is_first_ = true;
};

}  // namespace ram::resp
