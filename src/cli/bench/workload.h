// The workloads of `ram bench`. Each is a mix of reads and writes, and a distribution of the
// records that they access.
//
// The YCSB workloads are its core workloads (Cooper et al., "Benchmarking Cloud Serving Systems
// with YCSB", SoCC 2010, table 1). requests.h has their records and commands. Inserts finish in any
// order, so a read may ask for a recent record before it exists.
//
// Pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "cli/bench/popularity.h"
#include "ram/status.h"

namespace ram::cli {

enum class Act : uint8_t { kRead, kUpdate, kInsert, kReadModifyWrite, kCommand, kScan };
inline constexpr size_t kActs = 6;
std::string_view name_of(Act act);

struct Workload {
  std::string_view name;
  std::string_view about;
  std::array<uint8_t, kActs> percent;  // by Act
  Popularity popularity = Popularity::kUniform;
  bool is_ycsb = false;

  // The default size of a record.
  size_t value_bytes() const { return is_ycsb ? 1000 : 100; }
  Act next(Random& random) const;
  bool has(Act act) const { return percent[static_cast<size_t>(act)] > 0; }
};

// All named workloads.
const std::vector<Workload>& workloads();
// For an unknown name it returns kInvalid, with the list of workloads.
Result<Workload> find_workload(std::string_view name);
// Sends one command, and nothing else.
Workload command_workload();

// An encoded command, with placeholders for a record's key.
class Request {
 public:
  // In `words`, {key} stands for the record's key, {value} for `value`, and {random} for the last
  // ten digits of the `random` that write() is given.
  Request(const std::vector<std::string>& words, std::string_view value);

  void write(uint64_t record, std::string& out, uint64_t random = 0) const;
  size_t size() const { return bytes_.size(); }

 private:
  std::string bytes_;
  std::vector<size_t> keys_;     // the offset of each key's digits in bytes_
  std::vector<size_t> randoms_;  // the same for each random number
};

// Splits a line into words, as redis-cli does. Returns kInvalid for an unclosed quote or an empty
// line.
Result<std::vector<std::string>> words_of(std::string_view line);

}  // namespace ram::cli
