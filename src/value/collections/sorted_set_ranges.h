// The ranks that a range of a sorted set covers: by rank, by score or by member.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "ram/score_range.h"
#include "ram/view.h"

namespace ram::value {

struct RankRange {
  uint64_t first = 0;
  uint64_t count = 0;

  // From `first` up to but not including `end`.
  static RankRange until(uint64_t first, uint64_t end) {
    return first < end ? RankRange{first, end - first} : RankRange{};
  }
};

// From `start` to `stop`, both included. Negative numbers count from the end.
inline RankRange ranks_between(const View& view, int64_t start, int64_t stop) {
  const auto size = static_cast<int64_t>(view.size());
  const int64_t first = std::max<int64_t>(start < 0 ? start + size : start, 0);
  const int64_t last = std::clamp<int64_t>(stop < 0 ? stop + size : stop, -1, size - 1);
  return RankRange::until(static_cast<uint64_t>(first), static_cast<uint64_t>(last + 1));
}

inline RankRange ranks_by_score(const View& view, const ScoreRange& range) {
  return RankRange::until(view.count_below(range.min, range.excludes_min),
                          view.count_below(range.max, !range.excludes_max));
}

// "[member" includes the member and "(member" excludes it. "-" is before all, and "+" after all.
inline bool is_member_bound(std::string_view bound) {
  return bound == "-" || bound == "+" || bound.starts_with('[') || bound.starts_with('(');
}

// Meaningful only if all scores are equal. Requires: is_member_bound() of both.
RankRange ranks_by_member(const View& view, std::string_view min, std::string_view max);

}  // namespace ram::value
