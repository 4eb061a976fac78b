// A thread with a stack of a chosen size. That of a std::thread depends on `ulimit -s` with glibc,
// and is 128 KiB with musl and 512 KiB on macOS.
//
// Signals are for the program's own threads, so these block them (BlockedSignals).
//
// One owner. Destroying or overwriting this joins the thread.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram {

inline constexpr std::string_view kThreadLimitAdvice =
    "raise the limit on threads (ulimit -u, pids.max, TasksMax)";

// Blocks signals in this scope, so that the threads started in it inherit that. Signals that report
// a fault of the thread itself stay as they are, and so does the profiler's.
class BlockedSignals {
 public:
  BlockedSignals();
  ~BlockedSignals();
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

class SizedThread {
 public:
  SizedThread() = default;
  // `name` is as for set_up_thread(). kUnavailable: the system refuses another thread.
  static Result<SizedThread> start(const std::string& name, size_t stack_bytes,
                                   std::function<void()> body);
  ~SizedThread();
  SizedThread(SizedThread&& other) noexcept;
  SizedThread& operator=(SizedThread&& other) noexcept;

  bool joinable() const { return thread_.has_value(); }
  bool is_current() const;

  // These require joinable().
  void join();
  void detach();
  pthread_t native_handle() const;

 private:
  std::optional<pthread_t> thread_;
};

}  // namespace ram
