// The script jobs that wait for a thread, and their total size.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

#include "resp/exec/script_job.h"

namespace ram::resp {

class ScriptQueue {
 public:
  bool empty() const { return size() == 0; }
  size_t size() const { return jobs_.size() - taken_; }
  size_t bytes() const { return bytes_; }
  // How many jobs at the back of the queue have arrived since `time`.
  size_t count_asked_since(Instant time) const {
    const auto is_older = [time](const ScriptJob& job) { return job.asked < time; };
    const auto queued = std::span(jobs_).subspan(taken_);
    return static_cast<size_t>(std::find_if(queued.rbegin(), queued.rend(), is_older) -
                               queued.rbegin());
  }

  void push(ScriptJob&& job) {
    bytes_ += job.transaction->bytes;
    jobs_.push_back(std::move(job));
  }
  // Puts `jobs` at the front of the queue.
  void put_back(std::vector<ScriptJob> jobs) {
    for (const ScriptJob& job : jobs) bytes_ += job.transaction->bytes;
    jobs_.insert(first(), std::make_move_iterator(jobs.begin()),
                 std::make_move_iterator(jobs.end()));
  }
  // Removes and returns up to `most` jobs from the front.
  std::vector<ScriptJob> take(size_t most) {
    std::vector<ScriptJob> taken;
    const size_t count = std::min(most, size());
    taken.reserve(count);
    if (count == jobs_.size()) {
      // Usually all of them, and none has to move. The next group is likely to be as large.
      taken.swap(jobs_);
      bytes_ = 0;
      return taken;
    }
    for (ScriptJob& job : std::span(first(), count)) {
      bytes_ -= job.transaction->bytes;
      taken.push_back(std::move(job));
    }
    taken_ += count;
    if (taken_ >= size()) {
      jobs_.erase(jobs_.begin(), first());
      jobs_.shrink_to_fit();
      taken_ = 0;
    }
    return taken;
  }

 private:
  std::vector<ScriptJob>::iterator first() {
    return jobs_.begin() + static_cast<ptrdiff_t>(taken_);
  }

  std::vector<ScriptJob> jobs_;
  size_t taken_ = 0;  // this many jobs at the front have been moved out
  size_t bytes_ = 0;
};

}  // namespace ram::resp
