// When `ram serve` is to stop: SIGTERM, SIGINT, the end of its terminal, or a client that asks.
//
// Signals within a second are one wish, as some senders signal a process and then its group, in
// which it is again. A later one ends the process at once: whoever repeats it does not want to
// wait.
//
// SIGHUP means two things. To a process that was started in a terminal it says that the terminal
// is gone, and nobody is left to press Ctrl-C: it stops. To any other, and under nohup, it is the
// wish to read files again: whoever has some is told, and the process goes on.
//
// Thread-safe, once made. No thread is interrupted by a signal: one waits for all of them.
#pragma once

#include <atomic>
#include <condition_variable>
#include <csignal>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "ram/severity.h"

namespace ram::cli {

class StopSignals {
 public:
  // To be made before any other thread is: they inherit the mask.
  explicit StopSignals(std::function<void(Severity, std::string_view)> log);
  ~StopSignals();
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  // Returns once the process is to stop, with the reason for the log.
  std::string wait();
  // From now on `read` is called for that, on the thread of the signals.
  void on_read_again(std::function<void()> read);
  // Without a signal: a first one that comes later is then the same wish.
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
  std::string reason_;  // empty: the process is to go on
  std::vector<std::function<void()>> readers_;
  std::thread thread_;
};

// The first process of a container is the parent of all in it that lost theirs: those that end are
// let go, where they would stay as zombies. Of any other process the children are its own business,
// and nothing happens.
void let_orphans_go();

}  // namespace ram::cli
