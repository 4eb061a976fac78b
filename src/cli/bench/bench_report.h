// Formats the result of `ram bench` as a table or as JSON.
//
// Pure functions.
#pragma once

#include <string>

#include "cli/bench/bench.h"

namespace ram::cli {

std::string bench_table(const BenchPlan& plan, const BenchResult& result);
// One object on one line. Latencies are in microseconds.
std::string bench_json(const BenchPlan& plan, const BenchResult& result);

}  // namespace ram::cli
