// One node's subscriber counts in the form that clusters below level 4 exchange.
//
// Topics are hashed into buckets, and a bucket has the number of its last change. A node that has
// received all up to some number lacks only the buckets above it. The hash is part of the format.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "channels/topic.h"

namespace ram::channels {

class BucketCounts {
 public:
  static constexpr size_t kBuckets = 1'024;

  // The whole buckets that changed after `after`, up to number `up_to`. `last` is the number of the
  // latest change; if it is higher, there is more to send.
  struct News {
    uint64_t after = 0;
    uint64_t up_to = 0;
    uint64_t last = 0;
    std::vector<std::pair<uint32_t, Counts>> buckets;
  };

  // At the sender. `more` is as for add_to().
  void add(TopicView topic, uint64_t more);
  News news(uint64_t after, size_t bytes_max) const;

  // At a receiver. Calls `set` with each count that changes. Ignores old and early news.
  void apply(const News& news, FunctionRef<void(TopicView topic, uint64_t count)> set);

  // The number of the latest change that was made or received.
  uint64_t last() const { return last_; }

 private:
  struct Bucket {
    Counts counts;
    uint64_t changed = 0;
  };

  std::vector<Bucket> buckets_ = std::vector<Bucket>(kBuckets);
  uint64_t last_ = 0;
};

}  // namespace ram::channels
