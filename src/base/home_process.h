// The process where something was made, as seen from wherever it is now.
//
// fork() copies the memory and the thread that called it, and no other: in the child a node has no
// thread, and whoever waits for it waits for ever. So it has to be known, at the cost of a load.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace ram {

class HomeProcess {
 public:
  // This process.
  HomeProcess();

  // True in a child of it, and in theirs; and everywhere after abandon().
  bool is_elsewhere() const {
    // relaxed: it is written by a child's only thread, before fork() returns there.
    return forks_.load(std::memory_order_relaxed) != forks_then_.load(std::memory_order_relaxed);
  }

  // The thing is now in no process. This lets one check cover both cases.
  void abandon() { forks_then_ = kNowhere; }
  bool is_abandoned() const { return forks_then_ == kNowhere; }

 private:
  static constexpr uint64_t kNowhere = UINT64_MAX;

  static void count_fork() { forks_.fetch_add(1, std::memory_order_relaxed); }

  // On the way from the first process that had a HomeProcess to this one.
  inline static std::atomic<uint64_t> forks_{0};
  std::atomic<uint64_t> forks_then_;
};

}  // namespace ram
