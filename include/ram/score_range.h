// ScoreRange: an interval of scores, which selects members of a sorted set.
//
//   ram::ScoreRange all;
//   ram::ScoreRange due{.max = now};
//   ram::ScoreRange positive{.min = 0, .excludes_min = true};
//
// A value.
#pragma once

#include <limits>

namespace ram {

// Neither bound may be NaN. The range is empty if min > max.
struct ScoreRange {
  double min = -std::numeric_limits<double>::infinity();
  double max = std::numeric_limits<double>::infinity();
  bool excludes_min = false;
  bool excludes_max = false;
};

enum class ScoreEnd : bool { kLowest, kHighest };

}  // namespace ram
