// Slabs for large values, which a reply or the watch history may hold after the store has dropped
// them. The last holder frees a block, on any thread and perhaps after the store is gone. So each
// block keeps this object alive.
//
// Thread-safe, but only one thread may call close_spare(), allocate() and Slabs::is_closed().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "store/slabs.h"

namespace ram::store {

class SharedSlabs {
 public:
  // For std::allocate_shared. Requires: the sizes of Slabs::allocate_coarse().
  template <class T>
  struct Allocator {
    using value_type = T;

    explicit Allocator(std::shared_ptr<SharedSlabs> from) : slabs(std::move(from)) {}
    template <class Other>
    Allocator(const Allocator<Other>& other)  // NOLINT(google-explicit-constructor): as required
        : slabs(other.slabs) {}
    // Copies, because a moved allocator must keep its value.
    Allocator(const Allocator&) = default;
    Allocator& operator=(const Allocator&) = default;

    T* allocate(size_t count) { return static_cast<T*>(slabs->allocate(count * sizeof(T))); }
    void deallocate(T* block, size_t count) { slabs->release(block, count * sizeof(T)); }
    bool operator==(const Allocator&) const = default;

    std::shared_ptr<SharedSlabs> slabs;
  };

  // Calls `use` with the slabs, under the lock, and returns its result.
  template <class Use>
  auto locked(Use use) {
    const std::lock_guard lock(mutex_);
    const auto result = use(slabs_);
    can_give_back_.store(slabs_.can_give_back(), std::memory_order_relaxed);
    held_bytes_.store(slabs_.held_bytes(), std::memory_order_relaxed);
    return result;
  }
  // As Slabs::give_back(). With kSome, it takes no lock if there is nothing to do.
  bool give_back(size_t& budget, Slabs::Keeps keeps) {
    // relaxed: a hint.
    return (keeps == Slabs::Keeps::kNone || can_give_back_.load(std::memory_order_relaxed)) &&
           locked([&](Slabs& slabs) { return slabs.give_back(budget, keeps); });
  }
  size_t held_bytes() const { return held_bytes_.load(std::memory_order_relaxed); }  // a statistic

  // Nobody will call give_back() again, so a slab goes back to the system with its last block.
  void abandon() {
    locked([&](Slabs& slabs) {
      is_abandoned_ = true;
      return give_all_back(slabs);
    });
  }

 private:
  static bool give_all_back(Slabs& slabs) {
    size_t budget = SIZE_MAX;
    return slabs.give_back(budget, Slabs::Keeps::kNone);
  }
  void* allocate(size_t bytes) {
    return locked([&](Slabs& slabs) { return slabs.allocate_coarse(bytes); });
  }
  void release(void* block, size_t bytes) {
    locked([&](Slabs& slabs) {
      slabs.release_coarse(block, bytes);
      return is_abandoned_ && give_all_back(slabs);
    });
  }

  std::atomic<bool> can_give_back_{false};
  std::atomic<size_t> held_bytes_{0};
  std::mutex mutex_;
  bool is_abandoned_ = false;
  Slabs slabs_;
};

}  // namespace ram::store
