// Which records requests are for: all alike, some far more than others, or the latest most.
//
// Source: Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (SIGMOD 1994),
// section 3.2, as YCSB uses it (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", SoCC
// 2010): the n-th most popular is asked for in proportion to 1 / n^0.99. As there, ten billion
// ranks are dealt out to the records, so that each of these has some.
#pragma once

#include <cstdint>

#include "base/random.h"

namespace ram::cli {

enum class Popularity : uint8_t { kUniform, kZipfian, kLatest };

// One thread.
class RecordChoice {
 public:
  RecordChoice(Popularity popularity, uint64_t records);

  // One of the first `records`, which may be more than before: the popular ones stay the same,
  // unless they are the latest.
  uint64_t next(Random& random, uint64_t records);

 private:
  Popularity popularity_;
  uint64_t first_records_;
  // kLatest: the sum of 1 / n^0.99 for n up to summed_.
  double sum_ = 0;
  uint64_t summed_ = 0;
};

}  // namespace ram::cli
