// `ram bench`: how fast servers of the Redis protocol are.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/text.h"
#include "cli/bench/bench.h"
#include "cli/bench/bench_report.h"
#include "cli/client/client_address.h"
#include "cli/common/descriptors.h"
#include "cli/common/interrupt.h"
#include "cli/common/progress.h"
#include "cli/common/verb.h"
#include "options/units.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;

struct BenchFlags {
  std::string workload;
  std::vector<std::string> addresses;
  std::optional<std::string> command;
  std::string duration = "10s";
  uint64_t requests = 0;
  size_t connections = 50;
  size_t pipeline = 1;
  size_t wait = 0;
  size_t threads = 1;
  std::optional<double> rate;
  uint64_t records = 100'000;
  size_t value_bytes = 0;
  bool no_fill = false;
  bool json = false;
  uint64_t seed = 1;
  CredentialFlags credentials;
};

constexpr uint64_t kRecordsMax = 1'000'000'000;
constexpr uint64_t kRequestsMax = 1'000'000'000'000;
constexpr double kRateMax = 1e9;
constexpr size_t kConnectionsMax = 50'000;
constexpr size_t kPipelineMax = 10'000;
constexpr size_t kFilesPerThread = 2;  // epoll and a timer
constexpr size_t kOtherFiles = 32;     // besides those and the connections: the terminal

Result<BenchPlan> plan_of(const BenchFlags& flags) {
  BenchPlan plan{.addresses = flags.addresses,
                 .records = flags.records,
                 .writes_records = !flags.no_fill && !flags.command,
                 .connections = flags.connections,
                 .threads = std::min(flags.threads, flags.connections),
                 .pipeline = flags.pipeline,
                 .wait = flags.wait,
                 .rate = flags.rate.value_or(0),
                 .requests = flags.requests,
                 .seed = flags.seed};
  if (flags.rate && !(*flags.rate >= 1 && *flags.rate <= kRateMax)) {
    return Status::invalid("--rate: requests a second are from 1 to 1000000000");
  }
  // What is meant by `ram bench 127.0.0.1:6379 ...`, or with a command alone.
  std::string workload = flags.workload;
  if (workload.find(':') != std::string::npos) {
    plan.addresses.insert(plan.addresses.begin(), std::exchange(workload, ""));
  }
  if (plan.addresses.empty()) plan.addresses.emplace_back("127.0.0.1:6379");
  for (const std::string& address : plan.addresses) {
    if (Status good = check_client_address(address); !good.ok()) return good;
  }
  if (flags.command) {
    if (!workload.empty()) {
      return Status::invalid("a workload and --command are two loads; give one of them");
    }
    Result<std::vector<std::string>> words = words_of(*flags.command);
    if (!words.ok()) return words.status();
    plan.command = std::move(*words);
    plan.workload = command_workload();
  } else {
    Result<Workload> found = find_workload(workload.empty() ? "mixed" : workload);
    if (!found.ok()) return found.status();
    plan.workload = *found;
  }
  plan.value_bytes = flags.value_bytes == 0 ? plan.workload.value_bytes : flags.value_bytes;
  const auto duration = parse_duration(flags.duration);
  if (!duration || *duration <= 0s) {
    return Status::invalid("--duration: '" + flags.duration + "' is no time; write 10s or 5m");
  }
  plan.duration = flags.requests == 0 ? *duration : std::chrono::nanoseconds(24h * 365);
  Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return credentials.status();
  plan.credentials = std::move(*credentials);
  return plan;
}

int run_bench_verb(const BenchFlags& flags) {
  const Result<BenchPlan> plan = plan_of(flags);
  if (!plan.ok()) return fail("bench", plan.status());
  const size_t files = flags.connections + plan->threads * kFilesPerThread + kOtherFiles;
  if (const uint64_t most = raise_descriptors(files); most < files) {
    return fail(kFailed, "bench",
                std::to_string(flags.connections) + " connections take " + std::to_string(files) +
                    " open files, and this process may have " + std::to_string(most) +
                    "; raise that (ulimit -Hn), or ask for fewer --connections");
  }
  catch_interrupts();
  Progress progress("bench");
  const Result<BenchResult> result =
      run_bench(*plan, [&progress](std::string_view what, uint64_t answers) {
        if (progress.due()) progress.show(std::to_string(answers) + " " + std::string(what));
      });
  progress.clear();
  if (!result.ok()) return fail("bench", result.status());
  const Tally& tally = result->tally;
  if (tally.answers() == 0) return fail(kFailed, "bench", "stopped before there was an answer");
  if (tally.errors == tally.answers()) {
    return fail(kFailed, "bench", "all answers were errors: " + printable(tally.first_error));
  }
  return finish("bench", flags.json ? bench_json(*plan, *result) : bench_table(*plan, *result));
}

std::string names_of_workloads() {
  std::string text = "Workloads:\n";
  for (const Workload& workload : workloads()) {
    const std::string name(workload.name);
    text += "  " + name + std::string(10 - name.size(), ' ') + std::string(workload.about) + "\n";
  }
  return text;
}

}  // namespace

Verb add_bench(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("bench", "How fast servers of the Redis protocol are");
  auto flags = std::make_shared<BenchFlags>();  // shared: with the function that reads it later
  app->add_option("workload", flags->workload, "What is asked, as listed below; mixed, if none is");
  app->add_option("addresses", flags->addresses,
                  "Servers of one cluster, or one; 127.0.0.1:6379, if none is named")
      ->type_name("HOST:PORT ...");
  app->add_option("--command", flags->command,
                  "In the place of a workload: a command, where {key} is a\n"
                  "record's key and {value} a value: 'APPEND {key} {value}'");
  app->add_option("--duration", flags->duration, "For how long")
      ->type_name("TIME")
      ->capture_default_str();
  app->add_option("--requests", flags->requests, "Instead: how many")
      ->check(CLI::Range(uint64_t{1}, kRequestsMax))
      ->type_name("N");
  app->add_option("--connections", flags->connections, "Dealt out to the servers in turn")
      ->check(CLI::Range(size_t{1}, kConnectionsMax))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("--pipeline", flags->pipeline, "Requests on their way on each connection")
      ->check(CLI::Range(size_t{1}, kPipelineMax))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("--wait", flags->wait,
                  "Of a Redis with replicas: a write counts as answered when\n"
                  "N of them have it (WAIT, once for what is sent at once)")
      ->check(CLI::Range(size_t{1}, size_t{64}))
      ->type_name("N");
  app->add_option("--threads", flags->threads, "That ask")
      ->check(CLI::Range(size_t{1}, size_t{256}))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("--rate", flags->rate,
                  "Requests a second, due whether the servers keep up or\n"
                  "not; their latency counts from then. Without it, each\n"
                  "connection asks again when it was answered")
      ->type_name("N");
  app->add_option("--records", flags->records, "Keys that are asked for")
      ->check(CLI::Range(uint64_t{1}, kRecordsMax))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("--value-bytes", flags->value_bytes, "Of each; 100, or 1000 with YCSB")
      ->check(CLI::Range(size_t{1}, kValueBytesMax))
      ->type_name("N");
  app->add_flag("--no-fill", flags->no_fill,
                "The records are there, from a run before. A --command\n"
                "finds what there is, too");
  app->add_option("--seed", flags->seed, "The same seed asks for the same")->capture_default_str();
  app->add_flag("--json", flags->json, "For programs: one object on a line");
  add_credentials(*app, flags->credentials);
  app->footer(
      names_of_workloads() +
      "\nKeys have 16 bytes and begin with bench: ; they stay. Servers of this machine are\n"
      "also asked what processor time they spent. Answers are waited for 30 s, also after\n"
      "Ctrl-C; a second one ends it at once.\n\n"
      "Examples:\n"
      "  ram bench get\n"
      "  ram bench ycsb-a 127.0.0.1:6371 127.0.0.1:6372 127.0.0.1:6373 --rate 20000\n"
      "  ram bench --command 'INCR {key}:n' --pipeline 16");
  return {app, [flags] { return run_bench_verb(*flags); }};
}

}  // namespace ram::cli
