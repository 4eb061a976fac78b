// `ram bench`: a benchmark for any server of the Redis protocol.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/bench/bench.h"
#include "cli/bench/bench_report.h"
#include "cli/client/client_address.h"
#include "cli/common/interrupt.h"
#include "cli/common/progress.h"
#include "cli/common/verb.h"
#include "options/spelling.h"
#include "options/units.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;

struct BenchFlags {
  std::string workload;
  std::vector<std::string> addresses;
  std::optional<std::string> command;
  std::optional<std::string> duration;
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

constexpr const char* kDefaultDuration = "10s";

// Sorts the positional arguments, which may come in any order. Returns the workload, if any.
Result<std::string> sort_arguments(const BenchFlags& flags, std::vector<std::string>& addresses) {
  std::vector<std::string> words = flags.addresses;
  if (!flags.workload.empty()) words.insert(words.begin(), flags.workload);
  std::vector<std::string> names;
  for (const Workload& known : workloads()) names.emplace_back(known.name);
  std::string workload;
  for (const std::string& word : words) {
    // Any other word is a host without a port, for which the address check has advice.
    const bool is_workload = word.find_first_of(":.") == std::string::npos && word != "localhost" &&
                             (workload.empty() || !nearest(word, names).empty());
    if (!is_workload) {
      addresses.push_back(word);
    } else if (workload.empty()) {
      workload = to_lower(word);
    } else {
      return Status::invalid("'" + word + "' is a second workload; run one at a time");
    }
  }
  return workload;
}

// These are valid, so they only cause a warning.
void warn_of_likely_mistakes(const BenchFlags& flags) {
  if (flags.requests != 0 && flags.duration) {
    note("bench", "--duration is ignored, because --requests is given");
  }
  const std::string command = flags.command.value_or("");
  for (size_t open = command.find('{'); open != std::string::npos;
       open = command.find('{', open + 1)) {
    const std::string name = command.substr(open + 1, command.find('}', open) - open - 1);
    if (name.starts_with('{')) continue;  // a hash tag around a placeholder
    const std::string meant = nearest(name, {"key", "value", "random"});
    if (meant.empty() || command.compare(open + 1, meant.size() + 1, meant + "}") == 0) continue;
    note("bench", std::string("--command: {")
                      .append(name)
                      .append("} is sent as it is; did you mean {")
                      .append(meant)
                      .append("}?"));
  }
  if (command.find("__rand_int__") != std::string::npos) {
    note("bench", "--command: __rand_int__ is sent as it is; write {key} for a random key");
  }
}

Result<BenchPlan> plan_of(const BenchFlags& flags) {
  BenchPlan plan{.records = flags.records,
                 .writes_records = !flags.no_fill && !flags.command,
                 .connections = flags.connections,
                 .threads = std::min(flags.threads, flags.connections),
                 .pipeline = flags.pipeline,
                 .wait = flags.wait,
                 .rate = flags.rate.value_or(0),
                 .requests = flags.requests,
                 .seed = flags.seed};
  if (flags.rate && !(*flags.rate >= 1 && *flags.rate <= kRateMax)) {
    return Status::invalid(
        "--rate: out of range; it must be from 1 to 1000000000 requests a second");
  }
  const Result<std::string> named = sort_arguments(flags, plan.addresses);
  if (!named.ok()) return named.status();
  const std::string& workload = *named;
  if (plan.addresses.empty()) plan.addresses.push_back(default_address());
  for (const std::string& address : plan.addresses) {
    if (Status good = check_client_address(address); !good.ok()) return good;
  }
  if (flags.command) {
    if (!workload.empty()) {
      return Status::invalid("a workload and --command exclude each other; give one of them");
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
  plan.value_bytes = flags.value_bytes == 0 ? plan.workload.value_bytes() : flags.value_bytes;
  const std::string duration_text = flags.duration.value_or(kDefaultDuration);
  const auto duration = parse_duration(duration_text);
  if (!duration || *duration <= 0s) {
    return Status::invalid("--duration: '" + duration_text +
                           "' is not a duration; write for example 10s or 5m");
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
  if (Status room = reserve_descriptors(*plan, 1); !room.ok()) return fail("bench", room);
  warn_of_likely_mistakes(flags);
  catch_interrupts();
  Progress progress("bench");
  const Result<BenchResult> result =
      run_bench(*plan, [&progress](std::string_view what, uint64_t answers) {
        if (progress.due()) progress.show(std::to_string(answers) + " " + std::string(what));
      });
  progress.clear();
  if (!result.ok()) return fail("bench", result.status());
  const Tally& tally = result->tally;
  if (tally.answers() == 0) return fail(kFailed, "bench", "stopped before the first reply");
  if (tally.errors == tally.answers()) {
    return fail(kFailed, "bench", "all replies were errors: " + printable(tally.first_error));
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
  CLI::App* app = ram.add_subcommand("bench", "Measure the throughput and latency of ram or Redis");
  auto flags = std::make_shared<BenchFlags>();  // shared: with the function that reads it later
  app->add_option("workload", flags->workload, "One of the workloads below. Default: mixed");
  app->add_option("addresses", flags->addresses,
                  "Servers of one cluster.\nDefault: RAM_ADDRESS, or else 127.0.0.1:6379")
      ->type_name("HOST:PORT ...");
  app->add_option("--command", flags->command,
                  "Send this command instead of a workload. {key} stands for\n"
                  "a key, {value} for a value, and {random} for ten random\n"
                  "digits: 'ZADD {key}:z {random} {value}'");
  app->add_option("--duration", flags->duration, "How long to run")
      ->type_name("DURATION")
      ->default_str(kDefaultDuration);
  app->add_option("-n,--requests", flags->requests,
                  "Send this many requests, however long it takes")
      ->check(CLI::Range(uint64_t{1}, kRequestsMax))
      ->type_name("N");
  app->add_option("-c,--connections", flags->connections,
                  "Connections, spread evenly over the servers")
      ->check(CLI::Range(size_t{1}, kConnectionsMax))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("-P,--pipeline", flags->pipeline, "Requests in flight on each connection")
      ->check(CLI::Range(size_t{1}, kPipelineMax))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("--wait", flags->wait,
                  "For Redis with replicas: a write is complete when N\n"
                  "replicas have it (one WAIT for each pipelined batch)")
      ->check(CLI::Range(size_t{1}, size_t{64}))
      ->type_name("N");
  app->add_option("--threads", flags->threads, "Client threads")
      ->check(CLI::Range(size_t{1}, size_t{256}))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("--rate", flags->rate,
                  "Send N requests a second (open loop), and measure latency\n"
                  "from when each was due. Default: each connection sends\n"
                  "its next request after a reply (closed loop)")
      ->type_name("N");
  app->add_option("-r,--records", flags->records, "The number of keys")
      ->check(CLI::Range(uint64_t{1}, kRecordsMax))
      ->type_name("N")
      ->capture_default_str();
  app->add_option("-d,--value-bytes", flags->value_bytes,
                  "The size of a value. Default: 100. For YCSB, the size\n"
                  "of a record's ten fields together. Default: 1000")
      ->check(CLI::Range(size_t{1}, kValueBytesMax))
      ->type_name("N");
  app->add_flag("--no-fill", flags->no_fill,
                "Do not write the keys first; use those of an earlier run.\n"
                "--command implies this");
  app->add_option("--seed", flags->seed, "The seed of the random requests")->capture_default_str();
  app->add_flag("--json", flags->json, "Print the result as one line of JSON");
  add_credentials(*app, flags->credentials);
  app->footer(
      names_of_workloads() +
      "\nKeys begin with 'bench:', and are not deleted afterwards. YCSB's records are hashes. On\n"
      "ram, ycsb-e creates the ordered table 'bench' for them; elsewhere it keeps a sorted set.\n\n"
      "With shards, or a Redis Cluster, each connection has a socket to every shard: to the given\n"
      "addresses of that shard in turn, or else to its master. ycsb-e cannot run there.\n\n"
      "For servers on this machine the report includes CPU time. After Ctrl-C, outstanding\n"
      "replies are awaited for up to 30 s; a second Ctrl-C exits at once.\n\n"
      "Examples:\n"
      "  ram bench get\n"
      "  ram bench ycsb-a 127.0.0.1:6371 127.0.0.1:6372 127.0.0.1:6373 --rate 20000\n"
      "  ram bench --command 'INCR {key}:n' --pipeline 16");
  return {app, [flags] { return run_bench_verb(*flags); }};
}

}  // namespace ram::cli
