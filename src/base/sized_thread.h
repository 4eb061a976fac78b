// A thread with a stack of a chosen size. That of a std::thread depends on `ulimit -s`.
//
// One owner, which joins the thread by destroying this.
#pragma once

#include <pthread.h>

#include <cstddef>
#include <functional>
#include <string>

namespace ram {

class SizedThread {
 public:
  // `name` is as for set_up_thread().
  SizedThread(std::string name, size_t stack_bytes, std::function<void()> body);
  ~SizedThread();
  SizedThread(const SizedThread&) = delete;
  SizedThread& operator=(const SizedThread&) = delete;

 private:
  std::string name_;
  std::function<void()> body_;
  pthread_t thread_{};
};

}  // namespace ram
