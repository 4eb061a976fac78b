// What leaves no trace in the tables: that a key which is not there was there meanwhile, and that
// anything in a table changed.
//
// There are more names than anybody could remember, so each falls into one of some thousand marks,
// by a hash that is the same at every node. A mark is the last revision that changed any of its
// names: while it stays as it is, nothing happened to a name; when it does not, perhaps to another.
//
// Loop thread only, but for at(), which is for any thread within an epoch.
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

  // The last revision that may have changed what has this hash; a reader's own, or a later one.
  Revision at(uint64_t hash) const {
    // acquire: who finds a mark wiped finds what stands for all.
    const uint64_t own = marks_[hash % kCount].load(std::memory_order_acquire);
    return Revision(std::max(own, all_.load(std::memory_order_relaxed)));
  }

  void prefetch(uint64_t hash) const { __builtin_prefetch(&marks_[hash % kCount]); }

  // By number. relaxed: the loop wrote them.
  Revision own(size_t mark) const { return Revision(marks_[mark].load(std::memory_order_relaxed)); }
  Revision all() const { return Revision(all_.load(std::memory_order_relaxed)); }

  // relaxed: readers see it with the revision that is published afterwards, or before, and can
  // tell.
  void set(size_t mark, Revision revision) {
    marks_[mark].store(revision.value, std::memory_order_relaxed);
  }
  // Anything may have changed.
  void set_all(Revision revision) {
    all_.store(revision.value, std::memory_order_relaxed);
    // release: after what stands for them.
    for (auto& mark : marks_) mark.store(0, std::memory_order_release);
  }

 private:
  std::array<std::atomic<uint64_t>, kCount> marks_{};
  std::atomic<uint64_t> all_{0};
};

}  // namespace ram::store
