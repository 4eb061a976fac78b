// A queue in one block of memory that it keeps: what std::deque does with an allocation for every
// few elements.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include "base/prefetch.h"

namespace ram::resp {

template <class T>
class Fifo {
 public:
  bool empty() const { return items_.empty(); }
  size_t size() const { return items_.size() - head_; }
  size_t capacity_bytes() const { return items_.capacity() * sizeof(T); }

  T& front() { return items_[head_]; }
  T& back() { return items_.back(); }
  // From the front. Requires: i < size().
  T& operator[](size_t i) { return items_[head_ + i]; }
  const T& operator[](size_t i) const { return items_[head_ + i]; }

  void push(T item) { items_.push_back(std::move(item)); }
  template <class... Arguments>
  T& emplace(Arguments&&... arguments) {
    return items_.emplace_back(std::forward<Arguments>(arguments)...);
  }

  // For a queue that leaves the cache between its uses: prefetches the space of a later item.
  void prefetch_space() const {
    constexpr size_t kItemsAhead = 2;
    if (items_.size() + kItemsAhead >= items_.capacity()) return;
    prefetch_for_write(items_.data() + items_.size() + kItemsAhead, 1);
  }

  // Requires: count <= size().
  void pop(size_t count = 1) {
    head_ += count;
    if (items_.data() + head_ == items_.data() + items_.size()) {
      items_.clear();
      head_ = 0;
    } else if (head_ >= kCompactAt && head_ >= items_.size() / 2) {
      // As many were popped as are moved: constant on average.
      items_.erase(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(head_));
      head_ = 0;
    }
  }

  // Gives memory back that a burst needed. The items may move.
  void release() {
    if (items_.capacity() <= 4 * size()) return;
    const auto first = items_.begin() + static_cast<std::ptrdiff_t>(std::exchange(head_, 0));
    items_ = std::vector<T>(std::make_move_iterator(first), std::make_move_iterator(items_.end()));
  }

 private:
  static constexpr size_t kCompactAt = 64;

  std::vector<T> items_;
  size_t head_ = 0;
};

}  // namespace ram::resp
