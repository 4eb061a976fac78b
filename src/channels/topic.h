// A channel or pattern, and tables of them.
//
// Values.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "ram/message.h"

namespace ram::channels {

// A channel or pattern to subscribe to. Lookups use a view as the name.
template <class Text>
struct BasicTopic {
  ChannelKind kind = ChannelKind::kPlain;
  Text name;

  bool operator==(const BasicTopic&) const = default;
};
using Topic = BasicTopic<std::string>;
using TopicView = BasicTopic<std::string_view>;

inline TopicView view_of(const Topic& topic) {
  return {topic.kind, topic.name};
}

struct TopicOrder {
  using is_transparent = void;
  template <class A, class B>
  bool operator()(const BasicTopic<A>& a, const BasicTopic<B>& b) const {
    if (a.kind != b.kind) return a.kind < b.kind;
    return std::string_view(a.name) < std::string_view(b.name);
  }
};

// The number of subscribers of each topic.
using Counts = std::map<Topic, uint64_t, TopicOrder>;

inline uint64_t count_in(const Counts& counts, TopicView topic) {
  const auto found = counts.find(topic);
  return found == counts.end() ? 0 : found->second;
}

// Drops a topic whose count becomes 0. `more` may be negative, as unsigned numbers wrap.
inline void add_to(Counts& counts, TopicView topic, uint64_t more) {
  auto at = counts.lower_bound(topic);
  if (at == counts.end() || view_of(at->first) != topic) {
    at = counts.emplace_hint(at, Topic{topic.kind, std::string(topic.name)}, 0);
  }
  at->second += more;
  if (at->second == 0) counts.erase(at);
}

}  // namespace ram::channels
