// Jobs that run when a test says so.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <utility>

#include "base/check.h"
#include "disk/jobs.h"

namespace ram::disk {

class ManualJobs : public Jobs {
 public:
  void start(Worker worker, std::function<void()> work, std::function<void()> done) override {
    Job& job = jobs_[static_cast<size_t>(worker)];
    RAM_CHECK(!job.done);
    job = {std::move(work), std::move(done)};
  }

  // Runs the work of the worker's job, or else its completion. False if it has no job.
  bool step(Worker worker) {
    Job& job = jobs_[static_cast<size_t>(worker)];
    if (!job.done) return false;
    std::exchange(job.work ? job.work : job.done, nullptr)();
    return true;
  }

  // Completes the jobs that are started. False if there are none.
  bool run() {
    bool has_run = false;
    while (step(Worker::kLog) || step(Worker::kSnapshot)) has_run = true;
    return has_run;
  }

 private:
  struct Job {
    std::function<void()> work;
    std::function<void()> done;
  };
  std::array<Job, 2> jobs_;
};

}  // namespace ram::disk
