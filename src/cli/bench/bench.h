// One benchmark run. It connects to the servers, writes the records that will be read, sends
// requests for the planned time, and adds up the results of all threads.
//
// Main thread only.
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
  std::vector<std::string> addresses;  // connections are assigned round-robin
  Credentials credentials;
  Workload workload;
  std::vector<std::string> command;  // of command_workload()
  size_t value_bytes = 0;
  uint64_t records = 0;
  bool writes_records = true;  // before the run
  size_t connections = 0;
  size_t threads = 0;
  size_t pipeline = 0;
  size_t wait = 0;        // replicas that must have a write before it counts as answered
  double rate = 0;        // requests per second; 0: as fast as replies arrive
  uint64_t requests = 0;  // 0: limited only by `duration`
  std::chrono::nanoseconds duration{};
  uint64_t seed = 0;
};

struct BenchResult {
  Tally tally;
  std::chrono::nanoseconds took{};
  size_t shards = 1;
  // Sums over the servers. Empty unless all of them run on this machine.
  std::optional<std::chrono::nanoseconds> cpu;
  std::optional<uint64_t> resident_bytes;
};

// Raises the limit of open files for that many shards. Errors: kUnavailable.
Status reserve_descriptors(const BenchPlan& plan, size_t shards);

// `tell` is called a few times a second with the current phase and the number of replies. Errors:
// kInvalid or kUnavailable, with one line that says what to do.
Result<BenchResult> run_bench(
    const BenchPlan& plan,
    const std::function<void(std::string_view what, uint64_t answers)>& tell);

}  // namespace ram::cli
