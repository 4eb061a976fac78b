// Estimates the net effect of a transaction on the memory of a store, without applying it.
//
// The estimate is for the store as it is now. Writes that are applied first can make it wrong.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "store/store.h"
#include "value/operation.h"

namespace ram::node {

// What a key takes besides its name and value, at most: its header, TTL and index slot.
inline constexpr int64_t kKeyOverheadBytes = 128;

struct Growth {
  // Bytes in the clients' tables and function libraries; negative if the transaction frees memory.
  // Never positive for a transaction that adds neither keys nor value bytes, such as RENAME to a
  // longer name.
  int64_t data = 0;
  // Bytes of RAM.ONCE replies. Other system tables have small bounds of their own, and do not
  // count: revoking a right must not fail for lack of memory.
  int64_t replies = 0;
  // Bytes of staged values (value/staged_values.h). They become data when they are moved to a key.
  int64_t staged = 0;
  // Whether it stores a value in any of these places, if its conditions hold.
  bool stores = false;
  // Whether it edits a collection. Then `data` does not count what that removes or replaces.
  bool edits_collections = false;
  // Whether such an edit may remove elements.
  bool removes_elements = false;
  // Whether it is a batch of a loader, or stores a function library during a load.
  bool is_load = false;
};

// Cost: a lookup for each key. Requires: `transaction` is well formed.
Growth growth_of(const store::Store& store, std::string_view transaction);

// Returns Growth::data with the real effect on collections, or nullopt if machine::dry_run() cannot
// determine it. Cost: as much as applying the transaction.
std::optional<int64_t> measure_growth(const store::Store& store, std::string_view transaction);

// An upper bound of the growth, whatever the store holds. The exception is a patch, whose zero
// padding is computed from the current length of its string. Cost: O(1), or at level 2
// O(operations).
int64_t growth_bound_of(const store::Store& store, std::string_view transaction);

// What an operation other than a patch adds to that bound, besides its own bytes.
int64_t growth_overhead_of(const value::Operation& operation);

// The length of the string that `key` holds; 0 if it holds none.
uint64_t string_bytes(const store::Store& store, std::string_view table, std::string_view key);

// The bytes that a table takes; 0 if it has no keys.
int64_t table_bytes(const store::Store& store, std::string_view table);

// The bytes that count towards the memory limit: all but old versions and staged values.
size_t data_bytes(const store::Store& store);

}  // namespace ram::node
