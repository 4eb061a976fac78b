// A sum over all fronts, such as the bytes of unread replies.
//
// Each front counts its own part without atomics, and exchanges it with the others at least once
// per turn. So a limit on the sum may be exceeded by what the other fronts add in one turn.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>

namespace ram::resp {

// Thread-safe. A thread that sees a front's update also sees its earlier updates of other sums.
class SharedTotal {
 public:
  class Part;

  size_t get() const { return sum_.load(std::memory_order_acquire); }

 private:
  alignas(128) std::atomic<size_t> sum_ = 0;  // shares no cache line with what reads need
};

// One front's thread only.
class SharedTotal::Part {
 public:
  explicit Part(SharedTotal& total) : total_(total) {}
  ~Part() { publish(0); }
  Part(const Part&) = delete;
  Part& operator=(const Part&) = delete;

  void publish(size_t own) {
    if (own == published_) return;
    total_.sum_.fetch_add(own - published_, std::memory_order_release);  // wraps for a decrease
    published_ = own;
  }
  void refresh() { others_ = total_.get() - published_; }
  // The part of the other fronts, as of the last refresh().
  size_t others() const { return others_; }
  size_t published() const { return published_; }
  // What this front may hold of `limit`: all that the others leave, and at least an equal share.
  size_t allowance(size_t limit, size_t fronts) const {
    return std::max({limit - std::min(limit, others_), limit / fronts, size_t{1}});
  }

 private:
  SharedTotal& total_;
  size_t published_ = 0;
  size_t others_ = 0;
};

}  // namespace ram::resp
