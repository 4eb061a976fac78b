#include "disk/thread_jobs.h"

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <utility>

#include "base/check.h"
#include "base/named_thread.h"

namespace ram::disk {

class ThreadJobs::Thread {
 public:
  explicit Thread(std::function<void()> wake) : wake_(std::move(wake)) {}

  Status launch(const char* name) {
    Result<SizedThread> started = try_named_thread(name, [this] { run(); });
    if (started.ok()) thread_ = std::move(*started);
    return started.status();
  }

  ~Thread() {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    changed_.notify_one();
    if (thread_.joinable()) thread_.join();
  }

  void start(std::function<void()> work, std::function<void()> done) {
    RAM_CHECK(!done_);
    done_ = std::move(done);
    {
      const std::lock_guard lock(mutex_);
      work_ = std::move(work);
    }
    changed_.notify_one();
  }

  bool finish() {
    if (!has_ended_) return false;
    has_ended_ = false;
    std::exchange(done_, nullptr)();
    return true;
  }

 private:
  std::function<void()> next_work() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return work_ || is_stopping_; });
    return std::exchange(work_, nullptr);
  }

  void run() {
    while (std::function<void()> work = next_work()) {
      std::exchange(work, nullptr)();
      has_ended_ = true;
      wake_();
    }
  }

  const std::function<void()> wake_;
  std::function<void()> done_;  // loop thread only
  std::atomic<bool> has_ended_ = false;
  std::mutex mutex_;  // guards `work_` and `is_stopping_`
  std::condition_variable changed_;
  std::function<void()> work_;
  bool is_stopping_ = false;
  SizedThread thread_;
};

ThreadJobs::ThreadJobs(const std::function<void()>& wake)
    : threads_{std::make_unique<Thread>(wake), std::make_unique<Thread>(wake)},
      start_status_(threads_[0]->launch("ram-disk-log")) {
  if (start_status_.ok()) start_status_ = threads_[1]->launch("ram-disk-snap");
}

ThreadJobs::~ThreadJobs() = default;

void ThreadJobs::start(Worker worker, std::function<void()> work, std::function<void()> done) {
  threads_[static_cast<size_t>(worker)]->start(std::move(work), std::move(done));
}

bool ThreadJobs::finish() {
  bool has_finished = false;
  for (const auto& thread : threads_) has_finished |= thread->finish();
  return has_finished;
}

}  // namespace ram::disk
