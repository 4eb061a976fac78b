// The tables of a node and their sizes, read from INFO keyspace and INFO tables.
//
// A value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/json_writer.h"

namespace ram::cli {

class TableSizes {
 public:
  // Lines that are not about a table are ignored.
  explicit TableSizes(std::string_view info);

  uint64_t keys() const;
  // One readable line with the largest few tables.
  std::string line() const;
  // Writes an array of all tables that INFO lists, the largest first.
  void write(JsonWriter& json) const;

 private:
  struct Table {
    std::string name;
    uint64_t keys = 0;
    uint64_t expires = 0;  // keys with a TTL
    uint64_t bytes = 0;    // 0: not known
  };

  void add_memory(const std::string& name, std::string_view counts);

  std::vector<Table> tables_;
  uint64_t unlisted_keys_ = 0;
};

}  // namespace ram::cli
