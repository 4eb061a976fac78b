#include "cli/bench/popularity.h"

#include <algorithm>
#include <cmath>

namespace ram::cli {
namespace {

constexpr double kSkew = 0.99;
constexpr uint64_t kRanks = 10'000'000'000;
constexpr double kSumOfRanks = 26.46902820178302;  // the sum of the weights of all ranks

double weight(uint64_t rank) {
  return std::pow(static_cast<double>(rank), -kSkew);
}

// Draws a rank in [0, ranks), where 0 is the most popular. `sum` is the sum of their weights.
uint64_t draw_rank(Random& random, uint64_t ranks, double sum) {
  const double first_two = 1 + weight(2);
  const double uniform = static_cast<double>(random.next() >> 11) * 0x1p-53;
  const double place = uniform * sum;
  if (place < 1) return 0;
  if (place < first_two) return std::min<uint64_t>(1, ranks - 1);
  const auto all = static_cast<double>(ranks);
  const double eta = (1 - std::pow(2 / all, 1 - kSkew)) / (1 - first_two / sum);
  const double found = all * std::pow(eta * uniform - eta + 1, 1 / (1 - kSkew));
  return std::min(static_cast<uint64_t>(found), ranks - 1);
}

}  // namespace

RecordChoice::RecordChoice(Popularity popularity, uint64_t records, uint64_t expected_inserts)
    : popularity_(popularity), key_space_(std::max<uint64_t>(records, 1) + expected_inserts) {
  if (popularity != Popularity::kLatest) return;
  while (summed_ < records) sum_ += weight(++summed_);
}

uint64_t RecordChoice::next(Random& random, uint64_t records) {
  switch (popularity_) {
    case Popularity::kUniform:
      break;
    case Popularity::kZipfian:
      // The rank is hashed, so that popular records are not adjacent.
      while (true) {
        const uint64_t record = mix64(draw_rank(random, kRanks, kSumOfRanks)) % key_space_;
        if (record < records) return record;
      }
    case Popularity::kLatest:
      while (summed_ < records) sum_ += weight(++summed_);
      return records - 1 - draw_rank(random, records, sum_);
  }
  return random.below(records);
}

}  // namespace ram::cli
