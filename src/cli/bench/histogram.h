// A histogram of latencies, with a relative error of at most 0.1% at any magnitude.
//
// The buckets are those of HdrHistogram: every power of two has the same number of them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ram::cli {

class Histogram {
 public:
  using Latency = std::chrono::nanoseconds;

  Histogram();

  // A latency above an hour counts as an hour.
  void add(Latency latency);
  void add(const Histogram& other);

  uint64_t count() const { return count_; }
  // The quantile `share`, from 0 to 1. Returns 0 if the histogram is empty.
  Latency at(double share) const;
  Latency highest() const { return highest_; }

 private:
  std::vector<uint64_t> buckets_;
  uint64_t count_ = 0;
  Latency highest_{};
};

}  // namespace ram::cli
