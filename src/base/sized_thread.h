// A thread with a stack of a chosen size. That of a std::thread depends on `ulimit -s` with glibc,
// and is 128 KiB with musl and 512 KiB on macOS.
//
// One owner. Destroying or overwriting this joins the thread.
#pragma once

#include <pthread.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace ram {

class SizedThread {
 public:
  SizedThread() = default;
  // `name` is as for set_up_thread().
  SizedThread(std::string name, size_t stack_bytes, std::function<void()> body);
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
