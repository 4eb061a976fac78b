#include "cli/serve/leave_requests.h"

#include <utility>

namespace ram::cli {

void LeaveRequests::add(Callback<Status> left) {
  std::unique_lock lock(mutex_);
  if (outcome_) {
    const Status status = *outcome_;
    lock.unlock();
    return left(status);
  }
  waiting_.push_back(std::move(left));
  lock.unlock();
  begin_();
}

void LeaveRequests::answer(const Status& status) {
  std::unique_lock lock(mutex_);
  outcome_ = status;
  const std::vector<Callback<Status>> waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (const Callback<Status>& left : waiting) left(status);
}

}  // namespace ram::cli
