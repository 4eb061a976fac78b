#include "cli/serve/leave_requests.h"

#include <utility>

namespace ram::cli {

void Departure::ask(Callback<Status> left) {
  std::unique_lock lock(mutex_);
  if (ended_) {
    const Status status = *ended_;
    lock.unlock();
    return left(status);
  }
  asking_.push_back(std::move(left));
  lock.unlock();
  begin_();
}

void Departure::end(const Status& status) {
  std::unique_lock lock(mutex_);
  ended_ = status;
  const std::vector<Callback<Status>> asking = std::exchange(asking_, {});
  lock.unlock();
  for (const Callback<Status>& left : asking) left(status);
}

}  // namespace ram::cli
