// What a server reports to the other members about itself (NodeOptions::server_status).
//
// Thread-safe: the node reads it, and the RESP server's thread and the main thread write it.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "ram/options.h"

namespace ram::server {

class SharedServerStatus {
 public:
  ServerStatus get() const {
    const std::lock_guard lock(mutex_);
    return status_;
  }
  void set_http(std::string address) {
    const std::lock_guard lock(mutex_);
    status_.http = std::move(address);
  }
  void set_load(uint64_t commands_per_second, uint64_t clients) {
    const std::lock_guard lock(mutex_);
    status_.commands_per_second = commands_per_second;
    status_.clients = clients;
  }

 private:
  mutable std::mutex mutex_;
  ServerStatus status_;
};

}  // namespace ram::server
