// Runs the blocking work of a Directory: on threads in production, as events in the simulator.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>

namespace ram::disk {

enum class Worker : uint8_t {
  kLog,       // segments and the manifest
  kSnapshot,  // snapshots, loading and deleting
};

class Jobs {
 public:
  virtual ~Jobs() = default;
  // Runs `work` on any thread, and later `done` on the loop thread, never within this call.
  // Requires: the `done` of the worker's previous job has been called.
  virtual void start(Worker worker, std::function<void()> work, std::function<void()> done) = 0;
};

}  // namespace ram::disk
