// Chooses the record for each request: uniformly, by a Zipfian distribution, or favouring the
// latest records.
//
// Source: Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (SIGMOD 1994),
// section 3.2, as YCSB uses it (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", SoCC
// 2010). The n-th most popular rank is chosen in proportion to 1 / n^0.99. As in YCSB, ten billion
// ranks are spread over the records, so that every record has some.
#pragma once

#include <cstdint>

#include "base/random.h"

namespace ram::cli {

enum class Popularity : uint8_t { kUniform, kZipfian, kLatest };

// Not thread-safe.
class RecordChoice {
 public:
  // `expected_inserts` leaves room for later records among the popular ones, as YCSB does.
  RecordChoice(Popularity popularity, uint64_t records, uint64_t expected_inserts = 0);

  // Returns a record below `records`, which may grow between calls. The popular records stay the
  // same, except with kLatest.
  uint64_t next(Random& random, uint64_t records);

 private:
  Popularity popularity_;
  uint64_t key_space_;
  // kLatest: the sum of 1 / n^0.99 for n up to summed_.
  double sum_ = 0;
  uint64_t summed_ = 0;
};

}  // namespace ram::cli
