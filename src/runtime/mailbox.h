// Calls of any thread on their way to the loop thread.
//
// A bounded queue with many producers and one consumer: a mutex held for a few moves of pointers,
// so that order is plain and a full mailbox is an answer. The consumer takes everything at once.
// Only the first push after that wakes the consumer: under load it is awake anyway, and a wake-up
// costs more than a call.
//
// Pushes, is_empty() and announce() are thread-safe; the takes and close() belong to the consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"

namespace ram::node {

enum class Pushed : uint8_t {
  kYes,
  kFull,    // nothing was taken
  kClosed,  // nothing was taken, nor will be
};

enum class Announce : uint8_t {
  kNow,
  kLater,  // the producer calls Mailbox::announce(); any other push before that wakes the consumer
};

template <class Item>
class Mailbox {
 public:
  // `wake` is called from any thread, without the lock, at most once between two takes.
  Mailbox(size_t calls_max, size_t bytes_max, std::function<void()> wake)
      : calls_max_(calls_max), bytes_max_(bytes_max), wake_(std::move(wake)) {}

  // Takes all of `items`, each of which makes an Item, or none; in their order and with nothing
  // between them. `bytes` is what they hold together; a single push may exceed the bytes' bound if
  // the mailbox is empty.
  template <class Items>
  Pushed push_all(Items& items, size_t bytes) {
    return push_all(items, bytes, items.size());
  }
  // The same for items that stand for so many `calls` together.
  template <class Items>
  Pushed push_all(Items& items, size_t bytes, size_t calls, Announce when = Announce::kNow) {
    if (items.empty()) return Pushed::kYes;
    bool wakes = false;
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return Pushed::kClosed;
      if (calls_ + calls > calls_max_) return Pushed::kFull;
      if (!waiting_.empty() && (bytes_ >= bytes_max_ || bytes > bytes_max_ - bytes_)) {
        return Pushed::kFull;
      }
      calls_ += calls;
      bytes_ += bytes;
      for (auto& item : items) waiting_.emplace_back(std::move(item));
      wakes = when == Announce::kNow && !std::exchange(is_announced_, true);
    }
    if (wakes) wake_();
    return Pushed::kYes;
  }
  Pushed push(Item& item, size_t bytes) {
    std::span<Item> one(&item, 1);
    return push_all(one, bytes);
  }

  // Like push(), even if the mailbox is full. The caller bounds the number of such items.
  Pushed force(Item& item) {
    bool wakes = false;
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return Pushed::kClosed;
      wakes = !std::exchange(is_announced_, true);
      ++calls_;
      waiting_.push_back(std::move(item));
    }
    if (wakes) wake_();
    return Pushed::kYes;
  }

  bool is_empty() {
    const std::lock_guard lock(mutex_);
    return waiting_.empty();
  }

  // Wakes the consumer if items wait for which it has not been woken.
  void announce() {
    {
      const std::lock_guard lock(mutex_);
      if (waiting_.empty() || std::exchange(is_announced_, true)) return;
    }
    wake_();
  }

  // Moves everything that waits to `out`, whose memory is used for what comes next: the consumer
  // hands in the same vector each time, and neither allocates.
  //
  // Requires: `out` is empty.
  void take(std::vector<Item>& out) {
    RAM_CHECK(out.empty());
    const std::lock_guard lock(mutex_);
    move_to(out);
  }
  // As take(), but takes nothing unless all that waits was pushed with Announce::kLater.
  void take_unannounced(std::vector<Item>& out) {
    RAM_CHECK(out.empty());
    const std::lock_guard lock(mutex_);
    if (!is_announced_) move_to(out);
  }

  // The last take(): pushes are refused from now on.
  void close(std::vector<Item>& out) {
    RAM_CHECK(out.empty());
    const std::lock_guard lock(mutex_);
    closed_ = true;
    move_to(out);
  }

 private:
  void move_to(std::vector<Item>& out) {
    waiting_.swap(out);
    calls_ = 0;
    bytes_ = 0;
    is_announced_ = false;
  }

  const size_t calls_max_;
  const size_t bytes_max_;
  const std::function<void()> wake_;

  std::mutex mutex_;
  // Under mutex_.
  std::vector<Item> waiting_;
  size_t calls_ = 0;
  size_t bytes_ = 0;
  bool is_announced_ = false;
  bool closed_ = false;
};

}  // namespace ram::node
