// Remembers which process created an object, to detect use after fork().
//
// fork() copies the memory, but only the calling thread. In the child a node has no thread, so a
// call that waits for it would hang forever. The check costs only a memory load.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace ram {

class HomeProcess {
 public:
  // Records the current process.
  HomeProcess();

  // Returns true in any descendant of the recorded process, and in every process after abandon().
  bool is_elsewhere() const {
    // relaxed: it is written by a child's only thread, before fork() returns there.
    return forks_.load(std::memory_order_relaxed) !=
           forks_at_creation_.load(std::memory_order_relaxed);
  }

  // Marks the object as belonging to no process, so that is_elsewhere() covers this case too.
  void abandon() { forks_at_creation_ = kNowhere; }
  bool is_abandoned() const { return forks_at_creation_ == kNowhere; }

 private:
  static constexpr uint64_t kNowhere = UINT64_MAX;

  static void count_fork() { forks_.fetch_add(1, std::memory_order_relaxed); }

  // The number of forks between the first process that had a HomeProcess and this one.
  inline static std::atomic<uint64_t> forks_{0};
  std::atomic<uint64_t> forks_at_creation_;
};

}  // namespace ram
