// Loads a snapshot of which pieces may be missing. Each key of the result is whole, and has its
// value of the snapshot.
//
// After a loss, the result is only fit for a dump: its revisions and its digest mean nothing, and
// its ordered tables lack their key order.
//
// One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.h"
#include "machine/snapshot_codec.h"

namespace ram::machine {

class StateSalvager {
 public:
  struct Losses {
    // Unset if the first piece is lost. That piece also has the snapshot's log index.
    std::optional<uint64_t> keys;
    // The made-up names of the tables whose own names are lost.
    std::vector<std::string> renamed_tables;
  };

  // `store` is new, and outlives this object.
  explicit StateSalvager(store::Store& store) : loader_(store) {}

  // Ignores a piece unless its number is above all earlier ones.
  void add(std::string_view piece);
  // Once, after the last piece.
  std::unique_ptr<Machine> finish();
  // Returns nullopt if the snapshot was complete. Requires: finish() was called.
  const std::optional<Losses>& losses() const { return losses_; }

 private:
  void on_loss();
  bool read_items(Reader& reader);
  void make_tables_up_to(uint64_t number);
  void forget_key_orders();

  StateLoader loader_;
  std::optional<Losses> losses_;
  uint64_t next_piece_ = 0;
  bool has_beginning_ = false;
  // After a loss, only the first entry of a table tells its number.
  bool knows_table_count_ = true;
  std::optional<std::string> next_table_;
};

}  // namespace ram::machine
