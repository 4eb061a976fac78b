// What the examples share: the command line, the start of a node, and Ctrl-C.
//
//   EXAMPLE                        a cluster of one
//   EXAMPLE ADDRESS PEER...        a member at ADDRESS of the cluster of the PEERs
//
// For three processes, run these in three terminals:
//
//   EXAMPLE 127.0.0.1:7401 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403
//   EXAMPLE 127.0.0.1:7402 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403
//   EXAMPLE 127.0.0.1:7403 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403
#pragma once

#include <pthread.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <memory>
#include <stop_token>
#include <thread>

#include "ram/ram.h"

namespace example {

// Prints the failure, and returns the exit code for it.
inline int fail(const ram::Status& status) {
  std::fprintf(stderr, "%s\n", status.message().c_str());
  return 1;
}

// Starts a node, named after its address, and waits until it is part of its cluster.
inline ram::Result<std::unique_ptr<ram::Node>> join(int argc, char** argv,
                                                    const std::stop_token& stop = {}) {
  using namespace std::chrono_literals;
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  ram::NodeOptions options;
  options.cluster_listen = argc > 1 ? argv[1] : "127.0.0.1:0";
  for (int i = 2; i < argc; ++i) options.join.emplace_back(argv[i]);
  options.owner_timeout = 2s;  // how long a crashed process keeps its locks; the default is 5 s
  options.log_from = ram::Severity::kWarning;
  auto node = ram::Node::start(options);
  if (!node.ok()) return node;
  const std::stop_callback give_up(stop, [&started = **node] { (void)started.stop(); });
  if (ram::Status joined = (*node)->wait_until_ok(1min); !joined.ok()) return joined;
  return std::move(*node);
}

// Turns SIGINT and SIGTERM into a stop request. Create it before any other thread.
class CtrlC {
 public:
  CtrlC() {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGINT);
    sigaddset(&signals_, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
    thread_ = std::thread([this] {
      int signal = 0;
      sigwait(&signals_, &signal);
      pressed_.request_stop();
    });
  }
  ~CtrlC() {
    pthread_kill(thread_.native_handle(), SIGINT);
    thread_.join();
  }

  std::stop_token token() const { return pressed_.get_token(); }

 private:
  sigset_t signals_{};
  std::stop_source pressed_;
  std::thread thread_;
};

}  // namespace example
