// How many subscribe to what at one node; and what others have heard of it.
//
// Names stand in buckets, and a bucket has the number of its last change. So whoever has heard all
// up to some number lacks the buckets above it and nothing else, whatever was lost on the way; and
// a name that is gone leaves no trace.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/message.h"

namespace ram::channels {

// What somebody subscribes to; its name is a view in look-ups.
template <class Text>
struct BasicTopic {
  ChannelKind kind = ChannelKind::kPlain;
  Text name;
};
using Topic = BasicTopic<std::string>;
using TopicView = BasicTopic<std::string_view>;

struct TopicOrder {
  using is_transparent = void;
  template <class A, class B>
  bool operator()(const BasicTopic<A>& a, const BasicTopic<B>& b) const {
    if (a.kind != b.kind) return a.kind < b.kind;
    return std::string_view(a.name) < std::string_view(b.name);
  }
};

class SubscriberCount {
 public:
  // The first kPatternBuckets are for patterns: they are looked through for each message.
  static constexpr size_t kPatternBuckets = 16;
  static constexpr size_t kBuckets = 1'024;
  using Bucket = std::map<Topic, uint64_t, TopicOrder>;

  // The buckets that changed after `after`, whole, up to number `up_to`. `last`: of the latest
  // change; if it is higher there is more to be told.
  struct News {
    uint64_t after = 0;
    uint64_t up_to = 0;
    uint64_t last = 0;
    std::vector<std::pair<uint32_t, Bucket>> buckets;
  };

  // At the node itself.
  void set(TopicView topic, uint64_t count);
  void clear();
  News news(uint64_t after, size_t bytes_max) const;

  // Elsewhere: what is old, or comes too early, changes nothing.
  void hear(News news);

  // Of its latest change; up to where all was heard. 0: nobody ever subscribed.
  uint64_t last() const { return last_; }
  uint64_t count(TopicView topic) const;
  // Requires: number < kBuckets.
  const Bucket& bucket(size_t number) const;

  static size_t bucket_of(TopicView topic);

 private:
  struct Slot {
    Bucket names;
    uint64_t changed = 0;
  };

  Slot& slot(size_t number);

  std::vector<Slot> slots_;  // none until somebody subscribes
  uint64_t last_ = 0;
};

}  // namespace ram::channels
