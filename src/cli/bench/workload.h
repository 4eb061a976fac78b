// What `ram bench` can ask a server for: reads and writes in some proportion, of records that are
// asked for alike or not.
//
// Those of YCSB are its core workloads (Cooper et al., "Benchmarking Cloud Serving Systems with
// YCSB", SoCC 2010, table 1): its records are ten fields of 100 bytes, which here are one value,
// read and written whole. Records are numbered without gaps, so a short range of E is one MGET: any
// server can answer that, and none has to keep them in order. Inserts end in any order: one of the
// latest may be read before it is there.
//
// Pure.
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
  size_t value_bytes = 100;

  Act next(Random& random) const;
  bool has(Act act) const { return percent[static_cast<size_t>(act)] > 0; }
};

// All that have a name.
const std::vector<Workload>& workloads();
// kInvalid: there is none; names those that there are.
Result<Workload> find_workload(std::string_view name);
// Sends one command, and nothing else.
Workload command_workload();

// A command as bytes, with room for a record's key.
class Request {
 public:
  // In `words`, {key} stands for the record's key, {value} for `value`.
  Request(const std::vector<std::string>& words, std::string_view value);

  void write(uint64_t record, std::string& out) const;
  size_t size() const { return bytes_.size(); }

 private:
  std::string bytes_;
  std::vector<size_t> keys_;  // where the digits of each are
};

// Asks for the records from `first` on, of those below `end`: for 1 to 100, each as likely.
void write_scan(uint64_t first, uint64_t end, Random& random, std::string& out);

// The words of a line as redis-cli reads it. kInvalid: a quote is open, or there are none.
Result<std::vector<std::string>> words_of(std::string_view line);

}  // namespace ram::cli
