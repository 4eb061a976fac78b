// Tasks that other threads have posted to one front.
//
// Thread-safe, except where noted.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

namespace ram::resp {

class Front;

class FrontInbox {
 public:
  using Task = std::function<void(Front&)>;

  // `wake` must cause a run() soon.
  FrontInbox(Front& front, std::function<void()> wake) : front_(front), wake_(std::move(wake)) {}

  bool belongs_to(const Front* front) const { return &front_ == front; }

  void post(Task task) {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    if (!has_tasks_.exchange(true)) wake_();
  }
  // The front's thread only. Runs the tasks in the order in which they were posted.
  void run() {
    if (!has_tasks_.load(std::memory_order_acquire)) return;
    for (const Task& task : take()) task(front_);
  }
  void clear() { take(); }

 private:
  std::vector<Task> take() {
    const std::lock_guard lock(mutex_);
    has_tasks_ = false;
    return std::exchange(tasks_, {});
  }

  Front& front_;
  const std::function<void()> wake_;
  std::atomic<bool> has_tasks_ = false;
  std::mutex mutex_;
  std::vector<Task> tasks_;
};

}  // namespace ram::resp
