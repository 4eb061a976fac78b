#include "cli/bench/histogram.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace ram::cli {
namespace {

constexpr Histogram::Latency kLongest = std::chrono::hours(1);

// Below 2 * kSteps, each nanosecond has its own bucket. Above, each power of two has kSteps
// buckets.
constexpr int kStepBits = 10;
constexpr uint64_t kSteps = uint64_t{1} << kStepBits;

size_t bucket_of(uint64_t value) {
  const int shift = std::max(0, static_cast<int>(std::bit_width(value)) - kStepBits - 1);
  return static_cast<size_t>(shift) * kSteps + (value >> shift);
}

// Returns the highest value in `bucket`.
uint64_t end_of(size_t bucket) {
  if (bucket < 2 * kSteps) return bucket;
  const size_t shift = bucket / kSteps - 1;
  return ((bucket - shift * kSteps + 1) << shift) - 1;
}

}  // namespace

Histogram::Histogram() : buckets_(bucket_of(static_cast<uint64_t>(kLongest.count())) + 1) {}

void Histogram::add(Latency latency) {
  const Latency counted = std::clamp(latency, Latency::zero(), kLongest);
  ++buckets_[bucket_of(static_cast<uint64_t>(counted.count()))];
  ++count_;
  highest_ = std::max(highest_, counted);
}

void Histogram::add(const Histogram& other) {
  for (size_t bucket = 0; bucket < buckets_.size(); ++bucket) {
    buckets_[bucket] += other.buckets_[bucket];
  }
  count_ += other.count_;
  highest_ = std::max(highest_, other.highest_);
}

Histogram::Latency Histogram::at(double share) const {
  const auto wanted = static_cast<uint64_t>(std::ceil(share * static_cast<double>(count_)));
  uint64_t seen = 0;
  for (size_t bucket = 0; bucket < buckets_.size(); ++bucket) {
    seen += buckets_[bucket];
    if (seen > 0 && seen >= wanted) {
      return std::min(highest_, Latency(static_cast<int64_t>(end_of(bucket))));
    }
  }
  return {};
}

}  // namespace ram::cli
