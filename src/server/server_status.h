// What a server reports to the other members about itself (NodeOptions::server_status).
//
// Thread-safe: the node reads it, and the RESP server's thread and the main thread write it.
#pragma once

#include <chrono>
#include <cmath>
#include <cstdint>
#include <ctime>
#include <mutex>
#include <string>
#include <utility>

#include "ram/options.h"
#include "resp/stats/process_memory.h"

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
  // About once a second.
  void set_load(uint64_t commands_per_second, uint64_t clients) {
    const uint64_t resident = resp::resident_bytes();
    const Clock::time_point now = Clock::now();
    const std::clock_t cpu = std::clock();
    const std::lock_guard lock(mutex_);
    status_.commands_per_second = commands_per_second;
    status_.clients = clients;
    status_.resident_bytes = resident;
    const std::chrono::duration<double> passed = now - std::exchange(measured_at_, now);
    const double used = static_cast<double>(cpu - std::exchange(cpu_, cpu)) / CLOCKS_PER_SEC;
    if (passed.count() > 0 && used >= 0) {
      status_.cpu_percent = static_cast<uint64_t>(std::lround(100 * used / passed.count()));
    }
  }

 private:
  using Clock = std::chrono::steady_clock;  // tidy: clock: the base of a CPU share, for display

  mutable std::mutex mutex_;
  ServerStatus status_;
  Clock::time_point measured_at_ = Clock::now();
  std::clock_t cpu_ = std::clock();  // of the whole process
};

}  // namespace ram::server
