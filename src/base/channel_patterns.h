// Finds the patterns that may match a channel, and skips those whose literal prefix rules it out.
// So thousands of patterns like `user:17:*` add almost no cost to a message. A pattern that begins
// with a wildcard is always a candidate.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace ram::channel_patterns {

// Returns the literal prefix of `pattern`. Every matching name begins with it.
inline std::string_view beginning_of(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

// Returns the exclusive upper bound of the names with this prefix, or "" if there is no bound.
inline std::string end_of(std::string_view beginning) {
  std::string end(beginning.substr(0, beginning.find_last_not_of('\xff') + 1));
  if (!end.empty()) ++end.back();
  return end;
}

// Calls `each` with the map entry of each candidate pattern. The keys of `topics` are sorted by a
// ChannelKind `kind`, and then by a `name`.
template <class Map, class Each>
void for_each_candidate(const Map& topics, std::string_view channel, Each each) {
  using Topic = typename Map::key_type;
  constexpr auto kPattern = decltype(Topic::kind)::kPattern;
  auto at = topics.lower_bound(Topic{kPattern, {}});
  while (at != topics.end() && at->first.kind == kPattern) {
    const std::string_view beginning = beginning_of(at->first.name);
    const auto differs = std::ranges::mismatch(beginning, channel).in1;
    if (differs == beginning.end()) {
      each(*at++);
      continue;
    }
    std::string end = end_of({beginning.begin(), differs + 1});
    if (end.empty()) return;
    at = topics.lower_bound(Topic{kPattern, std::move(end)});
  }
}

}  // namespace ram::channel_patterns
