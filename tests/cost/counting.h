// Has callgrind count the instructions of a path, for test_costs.py.
//
// Call these from one thread. The instructions of all threads are counted.
#pragma once

#include <valgrind/callgrind.h>

#include <cstdint>
#include <string>

namespace ram::cost {

// This continues from path to path, so that no path finds another's keys in the cache.
inline uint64_t next_round = 0;

// Calls `run` `times` to warm up, and `times` again to count. One call does `each` operations.
template <class Run>
void count(const char* path, uint64_t times, uint64_t each, Run run) {
  CALLGRIND_START_INSTRUMENTATION;
  for (uint64_t i = 0; i < times; ++i) run(next_round++);
  CALLGRIND_DUMP_STATS_AT("what came before");  // each dump begins anew
  for (uint64_t i = 0; i < times; ++i) run(next_round++);
  const std::string name = std::string(path) + " " + std::to_string(times * each);
  CALLGRIND_DUMP_STATS_AT(name.c_str());
  CALLGRIND_STOP_INSTRUMENTATION;
}

// Runs test-only work without counting its instructions.
template <class Run>
void uncounted(Run run) {
  CALLGRIND_TOGGLE_COLLECT;
  run();
  CALLGRIND_TOGGLE_COLLECT;
}

}  // namespace ram::cost
