// With --redis-cluster, a node that leaves sends its clients to another node with MOVED. Cluster
// clients follow that by themselves, while some pass CLUSTERDOWN on to the application.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <mutex>
#include <string>

#include "resp/registry/command.h"

namespace ram::resp {

class Redirect {
 public:
  // `address` is HOST:PORT. Only the first call counts.
  void begin(std::string address);

  bool has_begun() const { return has_begun_.load(std::memory_order_acquire); }
  // The reply to a request; empty if it has no key that clients route by. Requires: has_begun().
  std::string error_for(const Command& command, Words words) const;

 private:
  std::mutex mutex_;  // for begin()
  std::atomic<bool> has_begun_ = false;
  std::string address_;  // written once, before has_begun_
};

}  // namespace ram::resp
