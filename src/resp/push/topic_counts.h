// How many different topics the clients of a server subscribe to, over all its threads.
//
// Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <mutex>

#include "resp/push/topic.h"

namespace ram::resp {

class TopicCounts {
 public:
  // A thread calls these for its first subscriber of `topic`, and after its last.
  void add(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    if (++threads_[topic] == 1) ++counts_[static_cast<size_t>(topic.kind)];
  }
  void remove(const Topic& topic) {
    const std::lock_guard lock(mutex_);
    const auto found = threads_.find(topic);
    if (--found->second > 0) return;
    --counts_[static_cast<size_t>(topic.kind)];
    threads_.erase(found);
  }

  size_t count(ChannelKind kind) const {
    const std::lock_guard lock(mutex_);
    return counts_[static_cast<size_t>(kind)];
  }

 private:
  mutable std::mutex mutex_;
  std::map<Topic, size_t> threads_;
  std::array<size_t, 3> counts_{};
};

}  // namespace ram::resp
