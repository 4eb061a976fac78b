// The commands that a workload sends for each of its acts.
//
// A plain workload reads and writes strings. A YCSB record is a hash of ten fields: a read fetches
// all of them, an update writes one, and the order of the keys is not the order of insertion. A
// scan asks for the next 1 to 100 keys, and then reads each of those records. On ram the keys come
// from an ordered table. On other servers they come from a sorted set that each insert adds to, as
// in YCSB's own Redis client.
//
// Immutable, so all threads can share one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "cli/bench/workload.h"

namespace ram::cli {

// Where scans find the order of the keys.
enum class KeyOrder : uint8_t { kNone, kOrderedTable, kSortedSet };

class Requests {
 public:
  // `value_bytes` is the size of a whole record. `command` is for Act::kCommand.
  Requests(const Workload& workload, size_t value_bytes, const std::vector<std::string>& command,
           KeyOrder order);

  // Appends the commands that begin `act`, and returns their number. The reply to a scan is an
  // array of keys.
  size_t write(Act act, uint64_t record, Random& random, std::string& out) const;
  // The slot of the key that write() would use, given the same `random`. A command without keys
  // takes the slot of the record. `scratch` only saves allocations.
  uint16_t slot(uint64_t record, Random random, std::string& scratch) const;
  // Appends the command that reads one record of a scan.
  static void write_scanned(std::string_view key, std::string& out);

 private:
  bool scatters_keys_;
  std::vector<Request> reads_;
  std::vector<Request> updates_;  // one of them is sent
  std::vector<Request> inserts_;  // all of them are sent
  std::vector<Request> scans_;    // one of them is sent
  Request command_;
  Request key_;  // of one word
};

}  // namespace ram::cli
