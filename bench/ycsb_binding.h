// The database interface of the YCSB application, which YCSB calls a binding, and its records.
//
// A record is a hash of ten fields with 100 bytes each. Every binding copies what it reads into a
// Record, and checks every reply. A wrong reply ends the process, so errors cannot pass for speed.
//
// Each thread has a binding of its own.
#pragma once

#include <array>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>

namespace ram::bench {

inline constexpr std::string_view kTable = "usertable";
inline constexpr std::array<std::string_view, 10> kFieldNames = {
    "field0", "field1", "field2", "field3", "field4",
    "field5", "field6", "field7", "field8", "field9"};
inline constexpr size_t kFieldBytes = 100;

inline void require(bool holds, std::string_view what, std::string_view detail = {}) {
  if (holds) return;
  std::fprintf(stderr, "bench_ycsb: %s %s\n", std::string(what).c_str(),
               std::string(detail).c_str());
  std::_Exit(1);
}

struct Record {
  std::string key;
  std::array<std::array<char, kFieldBytes>, kFieldNames.size()> values{};
  size_t fields = 0;  // that have been read

  std::string_view value(size_t field) const { return {values[field].data(), kFieldBytes}; }

  void add_field(std::string_view name, std::string_view bytes) {
    const auto field = static_cast<size_t>(name.empty() ? -1 : name.back() - '0');
    require(field < kFieldNames.size() && name == kFieldNames[field], "unknown field", name);
    require(bytes.size() == kFieldBytes, "wrong size of a value in", key);
    bytes.copy(values[field].data(), kFieldBytes);
    ++fields;
  }
};

class Binding {
 public:
  virtual ~Binding() = default;

  // Adds all fields of `record.key` to `record`.
  virtual void read(Record& record) = 0;
  // Reads the records from `key` on, in key order, and returns how many there were.
  virtual size_t scan(std::string_view key, std::span<Record> records) = 0;
  // Writes one field, which must exist.
  virtual void update(const Record& record, size_t field) = 0;
  // Writes all fields. The key must be new.
  virtual void insert(const Record& record) = 0;
  virtual void erase(std::string_view key) = 0;
};

}  // namespace ram::bench
