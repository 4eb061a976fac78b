// An incremental scan of the rows that list one node's ephemeral keys (value/tables/owned_rows.h).
// It finds two things to remove: keys whose owner is gone, together with their rows; and stale
// rows, whose key was written again since.
//
// A removal is conditional on the revision that the scan saw, so it never deletes a later write. It
// therefore does not matter which node proposes a removal, how late it arrives, or whether it is
// lost: the next sweep finds what is left. To be sure, repeat the sweep until it finds nothing.
//
// Only on the thread that writes the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/function_ref.h"
#include "base/ids.h"
#include "store/reading.h"

namespace ram::node {

// The number of ephemeral keys of the owners at `origin`, including stale rows.
size_t rows_of(const store::Store& store, NodeId origin);

class Sweep {
 public:
  void begin(NodeId whose);
  void drop() { whose_ = NodeId(); }
  // The node whose rows are being swept, or a null id if no sweep is running.
  NodeId whose() const { return whose_; }

  // Scans the next rows, and returns a transaction with their removals, or an empty string if there
  // are none. Requires: whose().
  std::string next(const store::StoreSlot& slot, FunctionRef<bool(uint64_t owner)> has_gone);
  // Whether the scan has reached the last row.
  bool is_over() const { return is_over_; }
  // Whether the scan has found anything to remove, even if it did not fit into the transaction.
  bool has_found() const { return has_found_; }

 private:
  NodeId whose_;
  uint64_t cursor_ = 0;
  bool is_over_ = false;
  bool has_found_ = false;
};

}  // namespace ram::node
