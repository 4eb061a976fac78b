// The RAM.LEAVE or SHUTDOWN requests that wait for this node to stop.
//
// Thread-safe.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "ram/ram.h"

namespace ram::cli {

class LeaveRequests {
 public:
  // `begin` starts the shutdown. It is called for each request that has to wait.
  explicit LeaveRequests(std::function<void()> begin) : begin_(std::move(begin)) {}

  void add(Callback<Status> left);
  void answer(const Status& status);

 private:
  const std::function<void()> begin_;
  std::mutex mutex_;
  std::optional<Status> outcome_;
  std::vector<Callback<Status>> waiting_;
};

}  // namespace ram::cli
