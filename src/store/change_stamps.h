// Tracks changes that the tables do not show: that an absent key existed for a while, and that
// anything in a table changed.
//
// There are too many names to track each one, so they are hashed into a few thousand *marks*, with
// the same hash on every node. A mark holds the last revision that changed any of its names. If the
// mark is unchanged, so are its names. If it has changed, the cause may be another name.
//
// Loop thread only, except for at(), which any thread may call within an epoch.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/ids.h"

namespace ram::store {

class ChangeStamps {
 public:
  static constexpr size_t kCount = 4'096;

  // Returns the last revision that may have changed a name with this hash. It can be later than the
  // reader's own revision.
  Revision at(uint64_t hash) const {
    // acquire: a reader that sees a cleared mark also sees the new value of all_.
    const uint64_t own = marks_[hash % kCount].load(std::memory_order_acquire);
    return Revision(std::max(own, all_.load(std::memory_order_relaxed)));
  }

  void prefetch(uint64_t hash) const { __builtin_prefetch(&marks_[hash % kCount]); }

  // Access by index. relaxed: only the loop thread writes the marks.
  Revision own(size_t mark) const { return Revision(marks_[mark].load(std::memory_order_relaxed)); }
  Revision all() const { return Revision(all_.load(std::memory_order_relaxed)); }

  // relaxed: a reader sees the mark at the latest with the revision that is published next. If it
  // sees the mark earlier, it can detect that.
  void set(size_t mark, Revision revision) {
    marks_[mark].store(revision.value, std::memory_order_relaxed);
  }
  // Marks every name as changed at `revision`.
  void set_all(Revision revision) {
    all_.store(revision.value, std::memory_order_relaxed);
    // release: orders these stores after the store to all_.
    for (auto& mark : marks_) mark.store(0, std::memory_order_release);
  }

 private:
  std::array<std::atomic<uint64_t>, kCount> marks_{};
  std::atomic<uint64_t> all_{0};
};

}  // namespace ram::store
