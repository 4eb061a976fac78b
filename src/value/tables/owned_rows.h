// Which keys have an owner, and go when it goes (ram/owner.h).
//
// An incarnation that has such keys has a table of the system's own, with a row for each: named by
// the key and its table, it holds the number of the owner, which that node knows. It is written
// with the key, so both have one revision. If the key has another by now it was written since, and
// is nobody's.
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
// The name of a row, and what it holds. Requires: the names are short enough
// (kOwnedNamesBytesMax).
std::string owned_row(std::string_view table, std::string_view key);
std::string owned_value(uint64_t owner);
// What a row says, by views of it.
OwnedKey owned_key(std::string_view row, std::string_view value);

}  // namespace ram::value
