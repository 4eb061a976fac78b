// The script jobs that wait for a thread, and their total size.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include "resp/exec/script_job.h"

namespace ram::resp {

class ScriptQueue {
 public:
  bool empty() const { return jobs_.empty(); }
  size_t size() const { return jobs_.size(); }
  size_t bytes() const { return bytes_; }

  void push(ScriptJob&& job) {
    bytes_ += job.said->bytes;
    jobs_.push_back(std::move(job));
  }
  // Puts `jobs` at the front of the queue.
  void put_back(std::vector<ScriptJob> jobs) {
    for (; !jobs.empty(); jobs.pop_back()) {
      bytes_ += jobs.back().said->bytes;
      jobs_.push_front(std::move(jobs.back()));
    }
  }
  // Removes and returns up to `most` jobs from the front.
  std::vector<ScriptJob> take(size_t most) {
    std::vector<ScriptJob> taken;
    taken.reserve(std::min(most, jobs_.size()));
    for (; taken.size() < most && !jobs_.empty(); jobs_.pop_front()) {
      bytes_ -= jobs_.front().said->bytes;
      taken.push_back(std::move(jobs_.front()));
    }
    return taken;
  }

 private:
  std::deque<ScriptJob> jobs_;
  size_t bytes_ = 0;
};

}  // namespace ram::resp
