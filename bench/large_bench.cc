// The longest step of a node's loop while it dumps, sends, renames, deletes, expires or halves one
// large collection. Other clients wait for as long as a step takes.
//
//   build/release/bench/bench_large [ELEMENTS [hash | list | sorted-set]...]
//
// The default is ten million elements of 16 bytes, of each kind. A real node and its Redis front
// run in this process, with the C library's malloc. A probe is called in every pass of the loop,
// and notes the thread's CPU time and the wall time since its last call. Wall time also counts what
// the machine does otherwise. Each case lasts until the node has freed what it can. The dump runs
// beside 20,000 edits a second.
//
// Exits with 1 if a step took more than 20 ms of CPU time.
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/random.h"
#include "bench/probe.h"
#include "cli/client/resp_client.h"
#include "ram/node.h"
#include "resp/server.h"

namespace {

using namespace std::chrono_literals;
using namespace ram::bench;
using Steady = std::chrono::steady_clock;

constexpr uint64_t kElementsAtOnce = 1'000;
constexpr uint64_t kEditsAtOnce = 20;  // each millisecond

uint64_t memory_of(const ram::Node& node) {
  return checked(node.status()).memory_bytes;
}

// Returns a 16-byte name. Consecutive numbers give names in no order.
std::string element_of(uint64_t number) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx",
                static_cast<unsigned long long>(ram::mix64(number)));
  return text.data();
}

class Run {
 public:
  Run(std::string_view kind, uint64_t elements) : kind_(kind), elements_(elements) {}

  // Returns false if a step was too long.
  bool all() {
    fill();
    std::printf("%s of %llu: %.1f bytes for each element\n", kind_.c_str(),
                static_cast<unsigned long long>(elements_),
                static_cast<double>(memory_of(*node_)) / static_cast<double>(elements_));
    measure("send", [&] { send(); });
    measure("dump", [&] { dump(); });
    measure("rename", [&] { call({"RENAME", "k", "renamed"}); });
    measure("delete", [&] { call({"DEL", "renamed"}); });
    fill();
    measure("expire", [&] { call({"PEXPIRE", "k", "1"}); });
    if (kind_ == "hash") return is_within_bound_;
    fill();
    const std::string half = std::to_string(elements_ / 2);
    measure("halve", [&] {
      call({kind_ == "list" ? "LTRIM" : "ZREMRANGEBYRANK", "k", "0", half});
    });
    return is_within_bound_;
  }

 private:
  ram::cli::RespClient connect() const {
    return checked(ram::cli::RespClient::connect(server_->address(), 1min));
  }
  void call(const std::vector<std::string_view>& words) { checked(client_.call(words)); }

  // One command. `salt` changes values and scores.
  void write(ram::cli::RespClient& client, const std::vector<uint64_t>& numbers, uint64_t salt) {
    std::vector<std::string> words{kind_ == "hash"   ? "HSET"
                                   : kind_ == "list" ? "RPUSH"
                                                     : "ZADD",
                                   "k"};
    for (const uint64_t number : numbers) {
      if (kind_ == "sorted-set") words.push_back(std::to_string(ram::mix64(~number + salt) >> 24));
      words.push_back(element_of(number));
      if (kind_ == "hash") words.push_back(element_of(number + salt));
    }
    checked(client.call({words.begin(), words.end()}));
  }
  void fill() {
    std::vector<uint64_t> numbers;
    for (uint64_t number = 0; number < elements_; ++number) {
      numbers.push_back(number);
      if (numbers.size() == kElementsAtOnce || number + 1 == elements_) {
        write(client_, std::exchange(numbers, {}), 0);
      }
    }
    wait_until_freed();
  }
  void wait_until_freed() const {
    for (uint64_t before = 0, now = memory_of(*node_); now != before;
         before = std::exchange(now, memory_of(*node_))) {
      std::this_thread::sleep_for(500ms);
    }
  }

  void report(const char* what, const Longest& longest) {
    std::printf("  %-8s longest step %6.2f ms CPU, %7.2f ms wall\n", what, longest.cpu_ms,
                longest.wall_ms);
    std::fflush(stdout);
    is_within_bound_ = is_within_bound_ && longest.cpu_ms <= kStepMsMax;
  }
  void measure(const char* what, const std::function<void()>& action) {
    Probe probe(*node_);
    action();
    wait_until_freed();
    report(what, probe.finish());
  }

  void send() {
    const uint64_t source = memory_of(*node_);
    const std::unique_ptr<ram::Node> receiver = start_node({node_->address()});
    Probe probe(*receiver);
    uint64_t most = 0;
    while (!receiver->wait_until_ok(20ms).ok()) most = std::max(most, memory_of(*receiver));
    most = std::max(most, memory_of(*receiver));
    report("receive", probe.finish());
    std::printf("  the receiver's memory is at most %.3f of the source's\n",
                static_cast<double>(most) / static_cast<double>(source));
  }

  void dump() {
    std::atomic<bool> is_over{false};
    uint64_t edits = 0;
    std::thread writer([&] {
      ram::cli::RespClient client = connect();
      ram::Random random(1);
      std::vector<uint64_t> numbers(kEditsAtOnce);
      for (auto due = Steady::now(); !is_over; std::this_thread::sleep_until(due += 1ms)) {
        for (uint64_t& number : numbers) number = random.below(elements_);
        write(client, numbers, edits += kEditsAtOnce);
      }
    });
    const double began = now_ms(CLOCK_MONOTONIC);
    call({"RAM.DUMP", "START"});
    while (checked(client_.call({"RAM.DUMP", "NEXT"})).kind != ram::cli::RespValue::Kind::kNull) {
    }
    const double seconds = (now_ms(CLOCK_MONOTONIC) - began) / 1e3;
    is_over = true;
    writer.join();
    std::printf("  the dump took %.1f s, beside %.0f edits a second\n", seconds,
                static_cast<double>(edits) / seconds);
  }

  static std::unique_ptr<ram::Node> founder() {
    std::unique_ptr<ram::Node> node = start_node({});
    if (!node->wait_until_ok(1min).ok()) std::_Exit(2);
    return node;
  }

  const std::string kind_;
  const uint64_t elements_;
  const std::unique_ptr<ram::Node> node_ = founder();
  const std::unique_ptr<ram::resp::Server> server_ =
      checked(ram::resp::Server::start(*node_, {.listen = "127.0.0.1:0"}));
  ram::cli::RespClient client_ = connect();
  bool is_within_bound_ = true;
};

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string_view> known{"hash", "list", "sorted-set"};
  const uint64_t elements = count > 1 ? std::strtoull(arguments[1], nullptr, 10) : 10'000'000;
  const std::vector<std::string_view> kinds =
      count > 2 ? std::vector<std::string_view>(arguments + 2, arguments + count) : known;
  const auto is_known = [&](std::string_view kind) { return std::ranges::count(known, kind) > 0; };
  if (elements == 0 || !std::ranges::all_of(kinds, is_known)) {
    std::fprintf(stderr, "usage: bench_large [ELEMENTS [hash | list | sorted-set]...]\n");
    return 2;
  }
  bool is_within_bound = true;
  for (const std::string_view kind : kinds) is_within_bound &= Run(kind, elements).all();
  return is_within_bound ? 0 : 1;
}
