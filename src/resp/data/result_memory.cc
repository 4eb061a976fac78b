#include "resp/data/result_memory.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "value/staged_values.h"

namespace ram::resp {

void ResultShare::begin_run(size_t memory_limit) {
  if (counted_ > 0) all_.bytes_ -= std::exchange(counted_, 0);
  memory_limit_ = memory_limit;
  bytes_ = 0;
  granted_ = kStepBytes;
  needs_turn_ = false;
  refusal_.clear();
}

// The memory gate admits staged values up to the limit. It admits one more transaction if that
// transaction deletes what it stores.
bool ResultShare::fits_alone() const {
  return memory_limit_ == 0 || bytes_ - std::min(bytes_, kTransactionBytesMax) <= memory_limit_;
}

// The total may reach the limit for one transaction, or a quarter of a large memory limit. A result
// that later commands can read is in memory twice.
bool ResultShare::fits_beside(size_t of_others) const {
  if (memory_limit_ == 0 || of_others == 0 || turn_.owns_lock()) return true;
  const size_t staged = std::max(std::min(memory_limit_, kStagedBytesMax), memory_limit_ / 4);
  return of_others + bytes_ <= staged + kTransactionBytesMax;
}

bool ResultShare::grow() {
  if (!refusal_.empty()) return false;
  const size_t before = std::exchange(counted_, bytes_);
  const size_t of_others = all_.bytes_.fetch_add(counted_ - before) - before;
  granted_ = bytes_ + kStepBytes;
  if (allows_oom_ || (fits_alone() && fits_beside(of_others))) return true;
  // The limit may just have been raised, as the error below advises.
  if (const Result<NodeStatus> now = node_.status(); now.ok()) {
    memory_limit_ = now->memory_bytes_max;
  }
  if (!fits_alone()) {
    refusal_ = "OOM the results of this transaction exceed the memory limit of " +
               std::to_string(memory_limit_) +
               " bytes; nothing was applied. Store less at once, or raise the limit on all nodes "
               "(CONFIG SET maxmemory, --max-memory)";
  } else if (!fits_beside(of_others)) {
    needs_turn_ = true;
    refusal_ = "TRYAGAIN other transactions hold the memory for results; nothing was applied";
  } else {
    return true;
  }
  // At once, so that the others need not give up too.
  all_.bytes_ -= std::exchange(counted_, 0);
  granted_ = 0;
  return false;
}

}  // namespace ram::resp
