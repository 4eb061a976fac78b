// Jobs on two threads, "ram-disk-log" and "ram-disk-snap".
//
// Loop thread only. Destroy it before the Directory: the destructor waits for running jobs, and
// calls no `done`.
#pragma once

#include <array>
#include <functional>
#include <memory>

#include "disk/jobs.h"
#include "ram/status.h"

namespace ram::disk {

class ThreadJobs final : public Jobs {
 public:
  // A worker's thread calls `wake` after each job. The loop must then call finish().
  explicit ThreadJobs(const std::function<void()>& wake);
  ~ThreadJobs() override;
  // Not OK if a thread could not be started. Start no job then.
  const Status& start_status() const { return start_status_; }

  void start(Worker worker, std::function<void()> work, std::function<void()> done) override;
  // Calls the `done` of the jobs that have ended. False if there were none.
  bool finish();

 private:
  class Thread;
  std::array<std::unique_ptr<Thread>, 2> threads_;
  Status start_status_;
};

}  // namespace ram::disk
