#include "cli/bench/bench_report.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "base/json_writer.h"
#include "base/text.h"
#include "options/units.h"

namespace ram::cli {
namespace {

struct Column {
  const char* title;
  const char* name;  // in JSON
  double share;
};
constexpr std::array<Column, 5> kColumns = {{{"p50", "p50_us", 0.5},
                                             {"p90", "p90_us", 0.9},
                                             {"p99", "p99_us", 0.99},
                                             {"p99.9", "p99_9_us", 0.999},
                                             {"max", "highest_us", 1}}};

std::string fixed(double number, int decimals) {
  std::array<char, 64> text{};
  const int size = std::snprintf(text.data(), text.size(), "%.*f", decimals, number);
  return {text.data(), static_cast<size_t>(std::max(size, 0))};
}

double us_of(std::chrono::nanoseconds time) {
  return std::chrono::duration<double, std::micro>(time).count();
}

// Errors do not count as completed work, because they may be much faster.
uint64_t done_in(const BenchResult& result) {
  return result.tally.answers() - result.tally.errors;
}

double rate_of(const BenchResult& result) {
  const double took = std::chrono::duration<double>(result.took).count();
  return took > 0 ? static_cast<double>(done_in(result)) / took : 0;
}

// 1 234 567
std::string grouped(uint64_t number) {
  std::string text = std::to_string(number);
  for (size_t at = text.size(); at > 3;) text.insert(at -= 3, " ");
  return text;
}

std::string right(const std::string& text, size_t width) {
  return std::string(width - std::min(width, text.size()), ' ') + text;
}

// CPU time for a million replies.
double cpu_seconds(const BenchResult& result) {
  return std::chrono::duration<double>(*result.cpu).count() * 1e6 /
         static_cast<double>(std::max<uint64_t>(done_in(result), 1));
}

std::string latency_table(const Tally& tally) {
  std::string out = "\n" + right("ms", 18);
  for (const Column& column : kColumns) out += right(column.title, 10);
  out += "\n";
  for (size_t act = 0; act < kActs; ++act) {
    const Histogram& latency = tally.latencies[act];
    if (latency.count() == 0) continue;
    out += right(std::string(name_of(static_cast<Act>(act))), 18);
    for (const Column& column : kColumns) {
      out += right(fixed(us_of(latency.at(column.share)) / 1000, 3), 10);
    }
    out += "\n";
  }
  return out;
}

}  // namespace

std::string bench_table(const BenchPlan& plan, const BenchResult& result) {
  const Tally& tally = result.tally;
  std::string out =
      std::string(plan.workload.name) + ": " + grouped(static_cast<uint64_t>(rate_of(result))) +
      " a second (" + grouped(done_in(result)) + " in " +
      fixed(std::chrono::duration<double>(result.took).count(), 1) + " s), " +
      std::to_string(plan.connections) + " connections, pipeline " + std::to_string(plan.pipeline) +
      (result.shards > 1 ? ", " + std::to_string(result.shards) + " shards\n" : "\n");
  if (plan.rate > 0 && rate_of(result) < 0.99 * plan.rate) {
    out += "the servers did not keep up with --rate " + grouped(static_cast<uint64_t>(plan.rate)) +
           "\n";
  }
  if (tally.errors < tally.answers()) out += latency_table(tally);
  if (tally.errors > 0) {
    out +=
        "\n" + grouped(tally.errors) + " errors, the first: " + printable(tally.first_error) + "\n";
  }
  if (tally.misses > 0) out += "\n" + grouped(tally.misses) + " reads found no record\n";
  if (result.cpu) {
    out += "\nservers: " + fixed(cpu_seconds(result), 2) + " s of CPU time per million requests, " +
           format_size(*result.resident_bytes) + " resident\n";
  }
  return out;
}

std::string bench_json(const BenchPlan& plan, const BenchResult& result) {
  const Tally& tally = result.tally;
  JsonWriter json;
  const auto latencies = [&] {
    for (size_t act = 0; act < kActs; ++act) {
      const Histogram& latency = tally.latencies[act];
      if (latency.count() == 0) continue;
      json.key(name_of(static_cast<Act>(act))).object([&] {
        json.key("count").value(latency.count());
        for (const Column& column : kColumns) {
          json.key(column.name).value(us_of(latency.at(column.share)), 1);
        }
      });
    }
  };
  json.object([&] {
    json.key("workload").value(plan.workload.name);
    json.key("connections").value(plan.connections).key("pipeline").value(plan.pipeline);
    if (result.shards > 1) json.key("shards").value(result.shards);
    json.key("seconds").value(std::chrono::duration<double>(result.took).count(), 3);
    json.key("answers").value(tally.answers()).key("per_second").value(rate_of(result), 1);
    json.key("errors").value(tally.errors).key("misses").value(tally.misses);
    if (plan.rate > 0) json.key("asked_per_second").value(plan.rate, 1);
    if (tally.errors > 0) json.key("first_error").value(tally.first_error);
    if (result.cpu) {
      json.key("cpu_seconds_per_million").value(cpu_seconds(result), 3);
      json.key("resident_bytes").value(*result.resident_bytes);
    }
    json.key("latencies").object(latencies);
  });
  return json.take() + "\n";
}

}  // namespace ram::cli
