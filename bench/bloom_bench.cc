// A Bloom filter in one large string, under twelve clients on three nodes.
//
//   build/release/bench/bench_bloom [FILTER_BYTES [SECONDS]]
//
// The default is 10 MB, for 10 seconds. The nodes and their Redis fronts run in this process. The
// clients set seven bits at a time, by pipelined SETBIT, BITFIELD, a script or MULTI, and then read
// them back. Another client sets an unrelated key. Prints errors, that client's delays, and the
// longest step of each node's loop (probe.h), which includes the creation of the filter.
//
// Exits with 1 after an error, or if a step took more than 20 ms of CPU time.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "bench/probe.h"
#include "cli/client/resp_client.h"
#include "ram/node.h"
#include "resp/server.h"

namespace {

using namespace std::chrono_literals;
using namespace ram::bench;
using ram::cli::RespClient;
using ram::cli::RespValue;
using Words = std::vector<std::string>;

constexpr size_t kNodes = 3;
constexpr size_t kClients = 12;
constexpr size_t kBitsPerItem = 7;

struct Counts {
  std::atomic<bool> is_over{false};
  std::atomic<uint64_t> items{0};
  std::atomic<uint64_t> errors{0};
};

// Each client has one of four ways to add an item.
std::vector<Words> commands_to_add(size_t client, const Words& bits) {
  std::vector<Words> commands;
  if (client % 4 == 0) {
    Words& words = commands.emplace_back(Words{"BITFIELD", "filter"});
    for (const std::string& bit : bits) words.insert(words.end(), {"SET", "u1", bit, "1"});
  } else if (client % 4 == 1) {
    Words& words = commands.emplace_back(
        Words{"EVAL", "for _, bit in ipairs(ARGV) do redis.call('SETBIT', KEYS[1], bit, 1) end",
              "1", "filter"});
    words.insert(words.end(), bits.begin(), bits.end());
  } else {
    if (client % 4 == 2) commands.push_back({"MULTI"});
    for (const std::string& bit : bits) commands.push_back({"SETBIT", "filter", bit, "1"});
    if (client % 4 == 2)
      commands.insert(commands.end(), {Words{"GETBIT", "filter", "0"}, Words{"EXEC"}});
  }
  return commands;
}

void add_items(RespClient client, size_t number, uint64_t filter_bytes, Counts& counts) {
  ram::Random random(number + 1);
  for (; !counts.is_over; ++counts.items) {
    Words bits(kBitsPerItem);
    for (std::string& bit : bits) bit = std::to_string(random.below(8 * filter_bytes));
    std::vector<Words> commands = commands_to_add(number, bits);
    for (const std::string& bit : bits) commands.push_back({"GETBIT", "filter", bit});
    std::string requests;
    for (const Words& words : commands) {
      requests += "*" + std::to_string(words.size()) + "\r\n";
      for (const std::string& word : words) {
        requests += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
      }
    }
    const std::vector<RespValue> replies = checked(client.call_all(requests, commands.size()));
    for (size_t i = 0; i < replies.size(); ++i) {
      const bool is_bit = i + kBitsPerItem >= replies.size();
      if (replies[i].kind == RespValue::Kind::kError || (is_bit && replies[i].integer != 1)) {
        ++counts.errors;
      }
    }
  }
}

}  // namespace

int main(int count, char** arguments) {
  const uint64_t bytes = count > 1 ? std::strtoull(arguments[1], nullptr, 10) : 10'000'000;
  const double seconds = count > 2 ? std::strtod(arguments[2], nullptr) : 10;
  if (bytes == 0 || !(seconds > 0)) {
    std::fprintf(stderr, "usage: bench_bloom [FILTER_BYTES [SECONDS]]\n");
    return 2;
  }
  std::vector<std::unique_ptr<ram::Node>> nodes;
  std::vector<std::unique_ptr<ram::resp::Server>> servers;
  while (nodes.size() < kNodes) {
    nodes.push_back(start_node(nodes.empty() ? Words() : Words{nodes.front()->address()}));
    if (!nodes.back()->wait_until_ok(1min).ok()) return 2;
    servers.push_back(checked(ram::resp::Server::start(*nodes.back(), {.listen = "127.0.0.1:0"})));
  }
  const auto connect = [&](size_t number) {
    return checked(RespClient::connect(servers[number % kNodes]->address(), 1min));
  };

  std::vector<std::unique_ptr<Probe>> probes;
  probes.reserve(nodes.size());
  for (const auto& node : nodes) probes.push_back(std::make_unique<Probe>(*node));
  RespClient other = connect(1);
  checked(other.call({"SETBIT", "filter", std::to_string(8 * bytes - 1), "0"}));
  Counts counts;
  std::vector<std::thread> clients;
  clients.reserve(kClients);
  for (size_t number = 0; number < kClients; ++number) {
    clients.emplace_back(add_items, connect(number), number, bytes, std::ref(counts));
  }
  std::vector<double> delays;
  const double end = now_ms(CLOCK_MONOTONIC) + 1e3 * seconds;
  do {
    const double began = now_ms(CLOCK_MONOTONIC);
    if (!other.call({"SET", "other", "value"}).ok()) ++counts.errors;
    delays.push_back(now_ms(CLOCK_MONOTONIC) - began);
  } while (now_ms(CLOCK_MONOTONIC) < end);
  counts.is_over = true;
  for (std::thread& client : clients) client.join();

  std::ranges::sort(delays);
  std::printf("%.0f items a second, %llu errors\n", static_cast<double>(counts.items) / seconds,
              static_cast<unsigned long long>(counts.errors));
  std::printf("an unrelated SET: p50 %.2f ms, p99 %.2f ms, max %.2f ms\n",
              delays[delays.size() / 2], delays[delays.size() * 99 / 100], delays.back());
  bool is_within_bound = true;
  for (const auto& probe : probes) {
    const Longest longest = probe->finish();
    std::printf("longest step %6.2f ms CPU, %7.2f ms wall\n", longest.cpu_ms, longest.wall_ms);
    is_within_bound = is_within_bound && longest.cpu_ms <= kStepMsMax;
  }
  return counts.errors == 0 && is_within_bound ? 0 : 1;
}
