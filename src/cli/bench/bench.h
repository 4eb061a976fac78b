// One run of a load against some servers: connects, writes the records that are to be read, asks
// for as long as it was told, and adds up what all threads saw.
//
// For main's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/bench/load_worker.h"
#include "cli/bench/workload.h"
#include "cli/client/credentials.h"
#include "ram/status.h"

namespace ram::cli {

struct BenchPlan {
  std::vector<std::string> addresses;  // connections are dealt out to them in turn
  Credentials credentials;
  Workload workload;
  std::vector<std::string> command;  // of command_workload()
  size_t value_bytes = 0;
  uint64_t records = 0;
  bool writes_records = true;  // first
  size_t connections = 0;
  size_t threads = 0;
  size_t pipeline = 0;
  size_t wait = 0;        // replicas that are to have a write before it counts as answered
  double rate = 0;        // a second; 0: as fast as answers come
  uint64_t requests = 0;  // 0: as many as there is time for
  std::chrono::nanoseconds duration{};
  uint64_t seed = 0;
};

struct BenchResult {
  Tally tally;
  std::chrono::nanoseconds took{};
  // Of all the servers that run on this machine; nothing if one does not.
  std::optional<std::chrono::nanoseconds> cpu;
  std::optional<uint64_t> resident_bytes;
};

// `tell` hears a few times a second what is done, and how many answers came. Errors: kInvalid,
// kUnavailable, a line that says what to do.
Result<BenchResult> run_bench(
    const BenchPlan& plan,
    const std::function<void(std::string_view what, uint64_t answers)>& tell);

}  // namespace ram::cli
