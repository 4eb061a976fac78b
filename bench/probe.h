// For benchmarks that run real nodes in their process, and measure the longest step of a loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ram/node.h"

namespace ram::bench {

inline constexpr double kStepMsMax = 20;

template <class T>
T checked(ram::Result<T> result) {
  if (result.ok()) return std::move(*result);
  std::fprintf(stderr, "%s\n", result.status().message().c_str());
  std::_Exit(2);
}

inline double now_ms(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) * 1e3 + static_cast<double>(time.tv_nsec) / 1e6;
}

struct Longest {
  double cpu_ms = 0;
  double wall_ms = 0;
};

// Asks the node's loop for a callback, and from there for the next one.
class Probe {
 public:
  explicit Probe(ram::Node& node) : node_(node) { ask(); }

  Longest finish() {
    is_over_ = true;
    return future_.get();
  }

 private:
  void ask() {
    node_.members([this](const auto&) { on_pass(); });
  }
  void on_pass() {
    const Longest now{now_ms(CLOCK_THREAD_CPUTIME_ID), now_ms(CLOCK_MONOTONIC)};
    if (last_.wall_ms > 0) {
      longest_.cpu_ms = std::max(longest_.cpu_ms, now.cpu_ms - last_.cpu_ms);
      longest_.wall_ms = std::max(longest_.wall_ms, now.wall_ms - last_.wall_ms);
    }
    last_ = now;
    // The promise is moved out, since this may be gone as soon as it is set.
    is_over_ ? std::promise<Longest>(std::move(result_)).set_value(longest_) : ask();
  }

  ram::Node& node_;
  std::atomic<bool> is_over_{false};
  std::promise<Longest> result_;
  std::future<Longest> future_ = result_.get_future();
  Longest last_;
  Longest longest_;
};

inline std::unique_ptr<ram::Node> start_node(std::vector<std::string> join) {
  ram::NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  options.log_from = ram::Severity::kError;
  options.join = std::move(join);
  return checked(ram::Node::start(options));
}

}  // namespace ram::bench
