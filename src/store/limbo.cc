#include "store/limbo.h"

#include <algorithm>
#include <bit>

#include "base/check.h"
#include "base/limits.h"
#include "base/prefetch.h"
#include "store/epoch.h"
#include "store/hash_index.h"

namespace ram::store {
namespace {

// Three cache lines: an entry of the usual size, whose block is soon reused.
constexpr size_t kPrefetchedBytes = 2 * Blocks::kLineBytes + 1;

}  // namespace

void Limbo::retire(Retired retired, size_t bytes) {
  queue_.push_back(retired);
  blocks_.count(sizeof(Retired));
  ++unsealed_;
  unsealed_bytes_ += bytes;
}

bool Limbo::wants_seal() const {
  return unsealed_ >= kLimboBatchBlocks || unsealed_bytes_ >= kLimboBatchBytes;
}

void Limbo::seal() {
  if (unsealed_ == 0) return;
  batches_.push_back({epochs.advance(), unsealed_});
  unsealed_ = 0;
  unsealed_bytes_ = 0;
}

[[gnu::noinline]] bool Limbo::take_some(bool poll) {
  Batch& batch = batches_.front();
  // ready() does not poll while ready_ has blocks, so poll once when they have run out.
  if (batch.epoch > passed_ && (poll || taken_ > 0)) passed_ = epochs.passed();
  next_ = taken_ = 0;
  if (batch.epoch > passed_) return false;
  taken_ = std::min(batch.count, ready_.size());
  uint32_t tombstones = 0;  // a bit for each of ready_
  static_assert(std::tuple_size_v<decltype(ready_)> <= 32);
  // What waited here has left the cache and the TLB, and is written to when it is freed.
  for (size_t i = 0; i < taken_; ++i) {
    ready_[i] = queue_.front();
    queue_.pop_front();
    prefetch_for_write(ready_[i].as<void>(), kPrefetchedBytes);
    if (ready_[i].kind() == Retired::Kind::kTombstone) tombstones |= 1U << i;
  }
  for (; tombstones != 0; tombstones &= tombstones - 1) {
    const Retired one = ready_[static_cast<size_t>(std::countr_zero(tombstones))];
    reinterpret_cast<const HashIndex*>(one.more())->prefetch_bucket_of(*one.as<Entry>());
  }
  batch.count -= taken_;
  if (batch.count == 0) batches_.pop_front();
  return true;
}

Retired Limbo::next() {
  RAM_CHECK(next_ < taken_);
  blocks_.uncount(sizeof(Retired));
  return ready_[next_++];
}

Retired Limbo::next_at_last() {
  if (next_ < taken_) return next();
  if (queue_.empty()) return {};
  const Retired first = queue_.front();
  queue_.pop_front();
  blocks_.uncount(sizeof(Retired));
  batches_.clear();
  unsealed_ = queue_.size();
  return first;
}

}  // namespace ram::store
