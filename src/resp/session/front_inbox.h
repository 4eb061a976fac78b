// Tasks that other threads have posted to one front.
//
// Tasks that a client can cause without limit use post_once(), which queues one task for each key,
// or try_post(), which has a limit in bytes. post() is for queries, of which a connection or a
// timer has only one open at a time.
//
// Thread-safe, except where noted.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

namespace ram::resp {

class Front;

class FrontInbox {
 public:
  using Task = std::function<void(Front&)>;

  static constexpr size_t kBytesMax = size_t{16} << 20;

  // `wake` must cause a run() soon.
  FrontInbox(Front& front, std::function<void()> wake) : front_(front), wake_(std::move(wake)) {}

  bool belongs_to(const Front* front) const { return &front_ == front; }

  // Causes a turn.
  void wake() const { wake_(); }
  void post(Task task) {
    const std::lock_guard lock(mutex_);
    add(std::move(task));
  }
  // Does nothing if a task with this key has not started yet.
  void post_once(uint64_t key, Task task) {
    const std::lock_guard lock(mutex_);
    if (keys_.insert(key).second) add(std::move(task));
  }
  // For a task that holds `bytes`. Returns false, and drops it, if the front is too far behind.
  [[nodiscard]] bool try_post(size_t bytes, Task task) {
    constexpr size_t kTaskBytes = 128;
    const std::lock_guard lock(mutex_);
    if (bytes_ >= kBytesMax) return false;
    bytes_ += kTaskBytes + bytes;
    add(std::move(task));
    return true;
  }

  // The front's thread only, once in each turn. Runs the tasks in the order in which they were
  // posted. They are destroyed in the next turn, when their effects have reached the sockets.
  void run() {
    ran_.clear();
    if (!has_tasks_.load(std::memory_order_acquire)) return;
    ran_ = take();
    for (const Task& task : ran_) task(front_);
    wake_();
  }
  // The front's thread only. Destroys all tasks.
  void clear() {
    ran_.clear();
    take();
  }

 private:
  void add(Task task) {
    tasks_.push_back(std::move(task));
    if (!has_tasks_.exchange(true)) wake_();
  }
  std::vector<Task> take() {
    const std::lock_guard lock(mutex_);
    has_tasks_ = false;
    keys_.clear();
    bytes_ = 0;
    return std::exchange(tasks_, {});
  }

  Front& front_;
  const std::function<void()> wake_;
  std::vector<Task> ran_;
  std::atomic<bool> has_tasks_ = false;
  std::mutex mutex_;  // for the rest
  std::vector<Task> tasks_;
  std::set<uint64_t> keys_;
  size_t bytes_ = 0;
};

}  // namespace ram::resp
