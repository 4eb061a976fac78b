// A look through what one node's owners have (value/tables/owned_rows.h), some rows at a time, for
// what is to go: keys whose owner has gone, with their rows; and rows of keys that were written
// since, which are nobody's.
//
// A removal names what was seen, and takes nothing that was written meanwhile. So it does not
// matter who proposed it, how late it comes, or whether it is lost: what is left is found the next
// time. Who wants to be sure looks until nothing is found.
//
// One thread, that of the store's writer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/function_ref.h"
#include "base/ids.h"
#include "store/reading.h"

namespace ram::node {

// How many keys the owners at `origin` have, with those that were written since.
size_t rows_of(const store::Store& store, NodeId origin);

class Sweep {
 public:
  void begin(NodeId whose);
  void drop() { whose_ = NodeId(); }
  // None: none is under way.
  NodeId whose() const { return whose_; }

  // Removals of what is found among the next rows; empty: nothing is. Requires: whose().
  std::string next(const store::StoreSlot& slot, FunctionRef<bool(uint64_t owner)> has_gone);
  // That was all.
  bool is_over() const { return is_over_; }
  // There was something to remove, or to look at again.
  bool has_found() const { return has_found_; }

 private:
  NodeId whose_;
  uint64_t cursor_ = 0;
  bool is_over_ = false;
  bool has_found_ = false;
};

}  // namespace ram::node
