// A named thread that is asked to stop, and joined, when this is destroyed, like a std::jthread.
//
// One owner.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <utility>

#include "base/named_thread.h"
#include "base/sized_thread.h"

namespace ram {

class StoppableThread {
 public:
  ~StoppableThread() { stop_.request_stop(); }

  // Requires: not yet started. Errors: as SizedThread::start().
  Status start(const std::string& name, std::function<void(const std::stop_token&)> body) {
    Result<SizedThread> thread =
        try_named_thread(name, [run = std::move(body), stop = stop_.get_token()] { run(stop); });
    if (!thread.ok()) return thread.status();
    thread_ = *std::move(thread);
    return {};
  }
  bool is_current() const { return thread_.is_current(); }
  // Lets the thread destroy this object, after which it must end. Requires: is_current().
  void disown() { thread_.detach(); }  // tidy: detach: a thread cannot join itself

 private:
  std::stop_source stop_;
  SizedThread thread_;
};

}  // namespace ram
