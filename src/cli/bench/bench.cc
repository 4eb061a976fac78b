#include "cli/bench/bench.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <memory>
#include <set>
#include <thread>
#include <utility>

#include "base/named_thread.h"
#include "base/preview.h"
#include "cli/bench/bench_shards.h"
#include "cli/bench/server_usage.h"
#include "cli/client/resp_client.h"
#include "cli/common/interrupt.h"
#include "server/descriptors.h"

namespace ram::cli {
namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

constexpr std::chrono::milliseconds kSetupTimeout = 10s;
constexpr size_t kFillPipelineMax = 64;
// The limit on records in flight. With more, the first ones would time out.
constexpr size_t kFillBytes = size_t{16} << 20;

using Members = std::vector<std::vector<LoadWorker::Member>>;  // by thread

constexpr std::string_view kOrderedTable = "bench";

// For a workload with scans, creates an ordered table if the servers have them.
Result<KeyOrder> prepare_key_order(const BenchPlan& plan) {
  if (!plan.workload.has(Act::kScan)) return KeyOrder::kNone;
  Result<RespClient> client =
      RespClient::connect(plan.addresses.front(), kSetupTimeout, plan.credentials);
  if (!client.ok()) return client.status();
  const Result<RespValue> created = client->call({"RAM.CREATE", kOrderedTable, "ORDERED"});
  if (created.ok()) return KeyOrder::kOrderedTable;
  if (reason_of(created.status()) == Reason::kUnknownCommand) return KeyOrder::kSortedSet;
  return created.status();
}

// YCSB's estimate is twice the planned inserts. A run of a fixed duration plans none, and gets room
// for as many records again. The cap bounds the draws that fall on records not yet inserted.
uint64_t expected_inserts(const BenchPlan& plan) {
  const uint64_t percent = plan.workload.percent[static_cast<size_t>(Act::kInsert)];
  if (percent == 0) return 0;
  if (plan.requests == 0) return plan.records;
  return std::min(2 * plan.requests * percent / 100, 10 * plan.records);
}

Result<Members> connect(const BenchPlan& plan, const BenchShards& shards, KeyOrder order) {
  Members members(plan.threads);
  for (size_t socket = 0; socket < plan.connections * shards.addresses.size(); ++socket) {
    const size_t i = socket / shards.addresses.size();
    const std::vector<std::string>& addresses = shards.addresses[socket % shards.addresses.size()];
    const std::string& address = addresses[i % addresses.size()];
    Result<RespClient> client = RespClient::connect(address, kSetupTimeout, plan.credentials);
    if (!client.ok()) return client.status();
    if (order == KeyOrder::kOrderedTable) {
      const Result<RespValue> selected = client->call({"SELECT", kOrderedTable});
      if (!selected.ok()) return selected.status();
    }
    members[i % plan.threads].push_back({address, std::move(*client).release()});
  }
  return members;
}

// Runs `load` on all threads, and waits for them.
Result<Tally> carry(Load& load, Members& members, uint64_t seed,
                    const std::function<void(uint64_t answers)>& tell) {
  std::vector<std::unique_ptr<LoadWorker>> crews;
  crews.reserve(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    crews.push_back(std::make_unique<LoadWorker>(load, members[i], i, mix64(seed + i)));
  }
  std::vector<Status> ended(crews.size());
  std::atomic<size_t> at_work{crews.size()};
  load.begin = steady_clock::now();
  load.end = load.begin + std::min<std::chrono::nanoseconds>(load.duration, 24h * 365);
  std::vector<SizedThread> threads;
  threads.reserve(crews.size());
  for (size_t i = 0; i < crews.size(); ++i) {
    threads.push_back(named_thread("ram-bench", [&, i] {
      ended[i] = crews[i]->run();
      if (!ended[i].ok()) load.stop = true;
      --at_work;
    }));
  }
  for (size_t left = at_work; left > 0; left = at_work) {
    if (interrupt_signal() != 0) load.stop = true;
    tell(load.answers);
    std::this_thread::sleep_for(50ms);
  }
  for (SizedThread& thread : threads) thread.join();
  Tally all;
  for (size_t i = 0; i < crews.size(); ++i) {
    if (!ended[i].ok()) return ended[i];
    all.add(crews[i]->tally());
  }
  return all;
}

struct Servers {
  std::optional<std::set<int>> processes = std::set<int>();  // empty unless all are on this machine
  bool has_cluster_mode = false;
};

Status refuse_preview(const std::string& what) {
  return Status::unavailable(what +
                             " is an unoptimised build, so its speed says nothing about ram; start "
                             "the nodes with ./run, without --preview, and use build/release/ram");
}

Status add_servers(const BenchPlan& plan, const std::vector<std::string>& addresses,
                   Servers& servers) {
  for (size_t i = 0; i < addresses.size() && servers.processes; ++i) {
    Result<RespClient> client = RespClient::connect(addresses[i], kSetupTimeout, plan.credentials);
    if (!client.ok()) return client.status();
    const Result<RespValue> info = client->call({"INFO", "server"});
    if (info.ok() && info->text.find(kPreviewLabel) != std::string::npos) {
      return refuse_preview(addresses[i]);
    }
    // A user that may not run INFO can still be a client of a cluster.
    servers.has_cluster_mode |= info.ok() ? info->text.find("_mode:cluster") != std::string::npos
                                          : reason_of(info.status()) == Reason::kNoPermission;
    const std::optional<int> process =
        info.ok() ? process_of(addresses[i], info->text) : std::optional<int>();
    if (process && usage_of(*process)) {
      servers.processes->insert(*process);
    } else {
      servers.processes.reset();
    }
  }
  return {};
}

// Also finds the servers' processes.
Result<BenchShards> survey_servers(const BenchPlan& plan, Servers& servers) {
  if (Status added = add_servers(plan, plan.addresses, servers); !added.ok()) return added;
  if (!servers.has_cluster_mode) return BenchShards{.addresses = {plan.addresses}};
  Result<BenchShards> shards = find_bench_shards(plan.addresses, plan.credentials, kSetupTimeout);
  if (!shards.ok() || shards->addresses.size() == 1) return shards;
  if (plan.workload.has(Act::kScan)) {
    return Status::invalid(std::string(plan.workload.name) +
                           " scans keys in order, which shards cannot do; choose another workload");
  }
  if (Status room = reserve_descriptors(plan, shards->addresses.size()); !room.ok()) return room;
  for (const std::vector<std::string>& addresses : shards->addresses) {
    if (Status added = add_servers(plan, addresses, servers); !added.ok()) return added;
  }
  return shards;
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

Status reserve_descriptors(const BenchPlan& plan, size_t shards) {
  constexpr size_t kFilesPerThread = 2;  // epoll and a timer
  constexpr size_t kOtherFiles = 32;     // besides those and the connections: the terminal
  const size_t files = plan.connections * shards + plan.threads * kFilesPerThread + kOtherFiles;
  const uint64_t most = server::raise_descriptors(files);
  if (most >= files) return {};
  return Status::unavailable(std::to_string(plan.connections) + " connections need " +
                             std::to_string(files) +
                             " open files, and this process is limited to " + std::to_string(most) +
                             "; raise ulimit -Hn, or lower --connections");
}

Result<BenchResult> run_bench(
    const BenchPlan& plan,
    const std::function<void(std::string_view what, uint64_t answers)>& tell) {
  if (kIsPreview) return refuse_preview("this program");
  Servers servers;
  const Result<BenchShards> shards = survey_servers(plan, servers);
  if (!shards.ok()) return shards.status();
  const std::optional<std::set<int>>& processes = servers.processes;
  const Result<KeyOrder> order = prepare_key_order(plan);
  if (!order.ok()) return order.status();
  Result<Members> members = connect(plan, *shards, *order);
  if (!members.ok()) return members.status();

  Load load{.workload = plan.workload,
            .requests = {plan.workload, plan.value_bytes, plan.command, *order},
            .expected_inserts = expected_inserts(plan),
            .threads = plan.threads,
            .shards = shards->addresses.size(),
            .shard_of_slot = shards->shard_of_slot};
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
  const ServerUsage before = processes ? sum_of(*processes) : ServerUsage{};
  Result<Tally> tally =
      carry(load, *members, plan.seed + 1, [&tell](uint64_t answers) { tell("replies", answers); });
  if (!tally.ok()) return tally.status();
  BenchResult result{.tally = std::move(*tally), .shards = load.shards};
  result.took = result.tally.last_answer - load.begin;
  if (plan.rate > 0) {
    // At a fixed rate, the run also includes the interval of the last request.
    const std::chrono::duration<double> due(static_cast<double>(result.tally.answers()) /
                                            plan.rate);
    result.took = std::max(result.took, std::chrono::round<std::chrono::nanoseconds>(due));
  }
  if (processes) {
    const ServerUsage after = sum_of(*processes);
    result.cpu = after.cpu - before.cpu;
    result.resident_bytes = after.resident_bytes;
  }
  return result;
}

}  // namespace ram::cli
