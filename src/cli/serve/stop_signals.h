// Decides when `ram serve` stops: on SIGTERM or SIGINT, when its terminal closes, or at a client's
// request.
//
// Signals within one second count as one, because some senders signal both a process and its
// process group. A later signal ends the process at once, since its sender does not want to wait.
//
// SIGHUP has two meanings. A process that was started in a terminal stops, because the terminal is
// gone and nobody can press Ctrl-C any more. Any other process, and one under nohup, keeps running
// and calls the registered functions to reload files.
//
// Thread-safe after construction. Signals interrupt no thread: one thread waits for all of them.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/sized_thread.h"
#include "ram/severity.h"

namespace ram::cli {

class StopSignals {
 public:
  // Construct it before any other thread starts, so that all threads inherit the signal mask.
  explicit StopSignals(std::function<void(Severity, std::string_view)> log);
  ~StopSignals();
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  // Blocks until the process should stop, and returns the reason for the log.
  std::string wait();
  // The same, but at most for `time`. Returns whether the process should stop.
  bool wait_for(std::chrono::nanoseconds time);
  // Registers `read` to be called for each reload, on the signal thread.
  void on_read_again(std::function<void()> read);
  // Requests a stop without a signal. The first signal after that counts as the same request.
  void stop(std::string_view reason);

 private:
  void run();
  void read_again();
  [[noreturn]] void end_at_once(int number) const;

  const std::function<void(Severity, std::string_view)> log_;
  const bool in_terminal_;
  sigset_t set_{};
  std::atomic<bool> ending_{false};
  std::mutex mutex_;
  std::condition_variable stopped_;
  std::string reason_;  // empty: no stop was requested
  std::vector<std::function<void()>> readers_;
  SizedThread thread_;
};

// Reaps orphaned processes, which would otherwise stay zombies, if this is the first process of a
// container. In any other process it does nothing.
void let_orphans_go();

}  // namespace ram::cli
