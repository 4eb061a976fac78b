#include "node/reads/pending_records.h"

#include <algorithm>

namespace ram::node {

std::optional<PendingRecords::List> PendingRecords::list(uint64_t after, LogIndex applied) const {
  const std::lock_guard lock(mutex_);
  if (unlisted_.load(std::memory_order_acquire) > applied.value) return std::nullopt;
  List found{.first = last_ + 1 - records_.size(), .last = last_, .newest = {}};
  for (uint64_t number = std::max(found.first, after + 1); number <= last_; ++number) {
    found.newest.push_back(records_[number - found.first].bytes);
  }
  return found;
}

void PendingRecords::push(LogIndex index, const SharedBytes& record) {
  const std::lock_guard lock(mutex_);
  records_.push_back({index, record});
  ++last_;
}

void PendingRecords::pop(LogIndex applied) {
  const std::lock_guard lock(mutex_);
  while (!records_.empty() && records_.front().index <= applied) records_.pop_front();
}

void PendingRecords::clear(LogIndex unlisted) {
  const std::lock_guard lock(mutex_);
  unlisted_.store(unlisted.value, std::memory_order_release);
  records_.clear();
}

}  // namespace ram::node
