// Tracks ephemeral keys, which are removed with their owner (ram/owner.h).
//
// Each incarnation that has ephemeral keys has a system table with one row for each of them. The
// row's key is made of the key and its table, and its value is the owner's number on that node. The
// row is written together with the key, so both have the same revision. If the revisions differ,
// the key has been overwritten and has no owner.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace ram::value {

// The name of the table that has the rows of `origin`.
std::string owned_table(NodeId origin);

// Whether a table of that name is one of them.
bool is_owned_table(std::string_view name);

struct OwnedKey {
  std::string_view table;
  std::string_view key;
  uint64_t owner = 0;
};
// These return the key and the value of a row. Requires: the names fit into kOwnedNamesBytesMax.
std::string owned_row(std::string_view table, std::string_view key);
std::string owned_value(uint64_t owner);
// Decodes a row. The result points into the arguments.
OwnedKey owned_key(std::string_view row, std::string_view value);

}  // namespace ram::value
