// The rules for table names.
//
// System tables, such as the table of users, are ordinary tables in the log and in snapshots. But
// their names are longer than any name that a client may use. So no client can name one, and no
// table from an older version can clash with one.
//
// Pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "base/level.h"
#include "base/limits.h"

namespace ram {

inline constexpr size_t kSystemTableNameBytes = kTableNameBytesMax + 1;

constexpr bool is_system_table(std::string_view name) {
  return name.size() == kSystemTableNameBytes && name.back() == '\0';
}

constexpr bool is_table_name(std::string_view name) {
  return name.size() <= kTableNameBytesMax || is_system_table(name);
}

// Returns the lowest level at which `name` may appear in the log.
constexpr Level level_of_table(std::string_view name) {
  return is_system_table(name) ? Level{1} : kLevelZero;
}

// Returns the name of a system table: `word`, padded with zero bytes.
constexpr std::array<char, kSystemTableNameBytes> system_table_name(std::string_view word) {
  std::array<char, kSystemTableNameBytes> name{};
  for (size_t i = 0; i < word.size(); ++i) name[i] = word[i];
  return name;
}

}  // namespace ram
