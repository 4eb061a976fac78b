// Which patterns may match a channel, found without a look at those that begin otherwise: so
// thousands of `user:17:*` cost a message next to nothing. One that begins with a wildcard is
// always among them.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace ram::channel_patterns {

// What all names that `pattern` matches begin with.
inline std::string_view beginning_of(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

// Where in the order of names those end that begin so; empty: at the end of all.
inline std::string end_of(std::string_view beginning) {
  std::string end(beginning.substr(0, beginning.find_last_not_of('\xff') + 1));
  if (!end.empty()) ++end.back();
  return end;
}

// Calls `each` with what `topics` has for them: a pair of the pattern and its value. Its keys are a
// ChannelKind `kind` and a `name`, in that order.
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
