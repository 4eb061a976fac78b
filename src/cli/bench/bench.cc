#include "cli/bench/bench.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <memory>
#include <set>
#include <thread>
#include <utility>

#include "cli/bench/server_usage.h"
#include "cli/client/resp_client.h"
#include "cli/common/interrupt.h"

namespace ram::cli {
namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

constexpr std::chrono::milliseconds kSetupTimeout = 10s;
constexpr size_t kFillPipelineMax = 64;
// Of records on their way at once: no more than a cluster takes in before the first are late.
constexpr size_t kFillBytes = size_t{16} << 20;

using Members = std::vector<std::vector<LoadWorker::Member>>;  // by thread

// The commands that each act sends, for records of `bytes`.
std::vector<Request> requests_of(const BenchPlan& plan) {
  const std::string value(plan.value_bytes, 'v');
  const Request read({"GET", "{key}"}, value);
  const Request write({"SET", "{key}", "{value}"}, value);
  return {read, write, write, read, Request(plan.command, value)};
}

Result<Members> connect(const BenchPlan& plan) {
  Members members(plan.threads);
  for (size_t i = 0; i < plan.connections; ++i) {
    const std::string& address = plan.addresses[i % plan.addresses.size()];
    Result<RespClient> client = RespClient::connect(address, kSetupTimeout, plan.credentials);
    if (!client.ok()) return client.status();
    members[i % plan.threads].push_back({address, std::move(*client).release()});
  }
  return members;
}

// Has all threads carry `load`, and waits for them.
Result<Tally> carry(Load& load, Members& members, uint64_t seed,
                    const std::function<void(uint64_t answers)>& tell) {
  std::vector<std::unique_ptr<LoadWorker>> crews;
  for (size_t i = 0; i < members.size(); ++i) {
    crews.push_back(std::make_unique<LoadWorker>(load, members[i], i, mix64(seed + i)));
  }
  std::vector<Status> ended(crews.size());
  std::atomic<size_t> at_work{crews.size()};
  load.begin = steady_clock::now();
  load.end = load.begin + std::min<std::chrono::nanoseconds>(load.duration, 24h * 365);
  std::vector<std::thread> threads;
  for (size_t i = 0; i < crews.size(); ++i) {
    threads.emplace_back([&, i] {
      ended[i] = crews[i]->run();
      if (!ended[i].ok()) load.stop = true;
      --at_work;
    });
  }
  for (size_t left = at_work; left > 0; left = at_work) {
    if (interrupt_signal() != 0) load.stop = true;
    tell(load.answers);
    std::this_thread::sleep_for(50ms);
  }
  for (std::thread& thread : threads) thread.join();
  Tally all;
  for (size_t i = 0; i < crews.size(); ++i) {
    if (!ended[i].ok()) return ended[i];
    all.add(crews[i]->tally());
  }
  return all;
}

// The processes of the servers; nothing if one of them is not to be seen from here.
Result<std::optional<std::set<int>>> processes_of(const BenchPlan& plan) {
  std::set<int> processes;
  for (const std::string& address : plan.addresses) {
    Result<RespClient> client = RespClient::connect(address, kSetupTimeout, plan.credentials);
    if (!client.ok()) return client.status();
    const Result<RespValue> info = client->call({"INFO", "server"});
    const std::optional<int> process =
        info.ok() ? process_of(address, info->text) : std::optional<int>();
    if (!process || !usage_of(*process)) return std::optional<std::set<int>>();
    processes.insert(*process);
  }
  return std::optional(std::move(processes));
}

ServerUsage sum_of(const std::set<int>& processes) {
  ServerUsage sum;
  for (const int process : processes) {
    const ServerUsage usage = usage_of(process).value_or(ServerUsage{});
    sum.cpu += usage.cpu;
    sum.resident_bytes += usage.resident_bytes;
  }
  return sum;
}

}  // namespace

Result<BenchResult> run_bench(
    const BenchPlan& plan,
    const std::function<void(std::string_view what, uint64_t answers)>& tell) {
  const auto processes = processes_of(plan);
  if (!processes.ok()) return processes.status();
  Result<Members> members = connect(plan);
  if (!members.ok()) return members.status();

  Load load{.workload = plan.workload, .requests = requests_of(plan), .threads = plan.threads};
  load.duration = std::chrono::nanoseconds::max();
  load.inserted = load.acknowledged = plan.writes_records ? 0 : plan.records;
  if (plan.writes_records) {
    load.workload = {"fill", "", {0, 0, 100}};
    load.pipeline =
        std::clamp<size_t>(kFillBytes / (plan.connections * plan.value_bytes), 1, kFillPipelineMax);
    load.left = static_cast<int64_t>(plan.records);
    const Result<Tally> filled = carry(
        load, *members, plan.seed, [&tell](uint64_t answers) { tell("records written", answers); });
    if (!filled.ok()) return filled.status();
    if (filled->errors > 0)
      return Status::unavailable("a write was refused: " + filled->first_error);
  }

  load.workload = plan.workload;
  load.pipeline = plan.pipeline;
  if (plan.wait > 0) Request({"WAIT", std::to_string(plan.wait), "0"}, "").write(0, load.wait);
  load.rate = plan.rate;
  load.duration = plan.duration;
  load.answers = 0;
  load.left = plan.requests == 0 ? std::numeric_limits<int64_t>::max()
                                 : static_cast<int64_t>(plan.requests);
  const ServerUsage before = *processes ? sum_of(**processes) : ServerUsage{};
  Result<Tally> tally =
      carry(load, *members, plan.seed + 1, [&tell](uint64_t answers) { tell("replies", answers); });
  if (!tally.ok()) return tally.status();
  BenchResult result{.tally = std::move(*tally)};
  result.took = result.tally.last_answer - load.begin;
  if (plan.rate > 0) {
    // The last request has its share of time, too.
    const std::chrono::duration<double> due(static_cast<double>(result.tally.answers()) /
                                            plan.rate);
    result.took = std::max(result.took, std::chrono::round<std::chrono::nanoseconds>(due));
  }
  if (*processes) {
    const ServerUsage after = sum_of(**processes);
    result.cpu = after.cpu - before.cpu;
    result.resident_bytes = after.resident_bytes;
  }
  return result;
}

}  // namespace ram::cli
