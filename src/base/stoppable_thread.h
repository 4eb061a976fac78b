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

  // Requires: not yet started.
  void start(std::string name, std::function<void(const std::stop_token&)> body) {
    thread_ = named_thread(std::move(name),
                           [run = std::move(body), stop = stop_.get_token()] { run(stop); });
  }
  bool is_current() const { return thread_.is_current(); }

 private:
  std::stop_source stop_;
  SizedThread thread_;
};

}  // namespace ram
