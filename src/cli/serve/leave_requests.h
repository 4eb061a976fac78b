// That clients asked this node to leave: they are told how it did.
//
// Thread-safe.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "ram/ram.h"

namespace ram::cli {

class Departure {
 public:
  // `begin` has the process stop. It is called each time that one asks.
  explicit Departure(std::function<void()> begin) : begin_(std::move(begin)) {}

  void ask(Callback<Status> left);
  void end(const Status& status);

 private:
  const std::function<void()> begin_;
  std::mutex mutex_;
  std::optional<Status> ended_;
  std::vector<Callback<Status>> asking_;
};

}  // namespace ram::cli
