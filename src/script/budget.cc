#include "script/budget.h"

#include <algorithm>

namespace ram::script {
namespace {

// A few microseconds of typical instructions.
constexpr size_t kInstructionsMax = 1'000;
// In the worst case, searching a table is this many times faster than comparing a string of the
// same size.
constexpr size_t kTableSpeed = 32;

}  // namespace

bool Budget::is_late(Instant now) {
  if (now >= deadline_ && extend_ != nullptr) deadline_ = std::max(deadline_, (*extend_)());
  return now >= deadline_;
}

bool Budget::look() {
  if (end_ != End::kNone) return false;
  if (stop_ != nullptr && stop_->load(std::memory_order_relaxed)) {
    end_ = End::kStopped;
  } else if (is_late(last_look_.emplace(clock_.now()))) {
    end_ = End::kTime;
  } else {
    left_ = kWorkBetweenChecks;
    return true;
  }
  left_ = 0;
  return false;
}

int Budget::instructions_between_checks() const {
  const size_t string_bytes = long_blocks_.empty() ? 0 : long_blocks_.rbegin()->first;
  const size_t work = std::max({kLongBytes, string_bytes, used_ / kTableSpeed});
  return static_cast<int>(std::max<size_t>(kInstructionsMax * kLongBytes / work, 1));
}

[[gnu::noinline]] bool Budget::allow(size_t bytes) {
  if (bytes > bytes_max_ - used_) return false;
  const size_t wanted = std::min(bytes_max_, used_ + bytes + kUnaskedBytes);
  if (!(*may_grow_)(wanted - used_at_begin_)) return false;
  allowed_ = wanted;
  return true;
}

bool Budget::take(size_t bytes) {
  if (!spend(bytes)) return false;
  if (bytes > allowed_ - used_ && !allow(bytes)) {
    end_for_memory();
    return false;
  }
  used_ += bytes;
  return true;
}

void* Budget::allocate(void* block, size_t size, size_t wanted) {
  // Shrinking must not fail, even after the run has reached a limit.
  if (wanted > size && !take(wanted - size)) return nullptr;
  if (wanted < size) give_back(size - wanted);
  if (size > kLongBytes) long_blocks_.erase({size, block});
  if (wanted == 0) {
    blocks_.release(block);
    return nullptr;
  }
  void* const moved = blocks_.resize(block, wanted);
  if (moved == nullptr && wanted > size) end_for_memory();
  if (size == 0 && wanted > kLongBytes && moved != nullptr) long_blocks_.emplace(wanted, moved);
  return moved == nullptr && wanted <= size ? block : moved;
}

}  // namespace ram::script
