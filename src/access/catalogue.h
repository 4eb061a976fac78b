// The commands that ACL rules can name, as listed by the server that runs them, and Redis' ACL
// categories.
//
// Immutable; thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ram::access {

// In Redis' order.
inline constexpr std::array<std::string_view, 21> kCategories = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

// A bit for each of kCategories.
using CategorySet = uint32_t;

// Ignores case. Returns 0 if there is no such category.
CategorySet category_of(std::string_view name);

// Whether newer versions of Redis or Valkey have this category, for commands that ram lacks. Rules
// may name it, and have no effect. `name` in lower case.
bool is_category_elsewhere(std::string_view name);

struct CatalogueRow {
  std::string_view name;  // lower case; of a subcommand "container|subcommand"
  CategorySet categories = 0;
};

class Catalogue {
 public:
  // `elsewhere` takes a lower-case name, and returns whether Redis has that command or subcommand
  // while ram lacks it. Rules may grant or revoke such a command, so that existing Redis ACLs load.
  Catalogue(std::vector<CatalogueRow> rows, bool (*elsewhere)(std::string_view name));

  size_t size() const { return rows_.size(); }
  const CatalogueRow& row(size_t command) const { return rows_[command]; }
  // Returns the index of a command. `name` is in lower case.
  std::optional<size_t> find(std::string_view name) const;
  bool is_elsewhere(std::string_view name) const { return elsewhere_(name); }

  // `command`, and its subcommands if it has any.
  const std::vector<size_t>& all_of(size_t command) const { return all_of_[command]; }

 private:
  std::vector<CatalogueRow> rows_;
  std::vector<size_t> by_name_;
  std::vector<std::vector<size_t>> all_of_;
  bool (*elsewhere_)(std::string_view name);
};

}  // namespace ram::access
