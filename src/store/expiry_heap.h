// A 4-ary min-heap of items by expiry time. Each item stores its own position in the heap.
//
// So an item is found in O(1) when it is renewed or removed, and no stale entries remain. A renewed
// item usually gets the latest expiry of all and stays near the bottom, which costs a few steps.
// The worst case is O(log n).
//
// `T` has end_place() and set_end_place(uint32_t), which only this heap may use. Equal expiry times
// come in any order. With `kOfFields` it uses field_place() and set_field_place() instead.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/check.h"
#include "base/cluster_time.h"
#include "store/blocks.h"

namespace ram::store {

template <class T, bool kOfFields = false>
class ExpiryHeap {
 public:
  struct Member {
    ElapsedMs at;
    T* what;
  };
  static constexpr uint32_t kChildren = 4;

  // `blocks` counts its memory.
  explicit ExpiryHeap(Blocks& blocks) : blocks_(blocks) {}
  ExpiryHeap(const ExpiryHeap&) = delete;
  ~ExpiryHeap() {
    while (!chunks_.empty()) free_last_chunk();
  }

  uint32_t size() const { return size_; }
  // The children of `place`, if any, are at 4 * place + 1 and the next three positions. None of
  // them expires earlier.
  const Member& at(uint32_t place) const { return slot(place); }

  void add(T& what, ElapsedMs at) {
    make_room();
    rise(size_++, {at, &what});
  }
  // Puts `what` at `place`, and then restores the heap order.
  void replace(uint32_t place, T& what, ElapsedMs at) {
    RAM_CHECK(place < size_);
    if (place > 0 && at < slot(parent_of(place)).at) {
      rise(place, {at, &what});
    } else {
      sink(place, {at, &what});
    }
  }
  void remove(uint32_t place) {
    RAM_CHECK(place < size_);
    const Member last = slot(--size_);
    if (place < size_) replace(place, *last.what, last.at);
    // Keeps one spare chunk, so that a heap at a chunk boundary does not keep freeing and
    // allocating.
    while (size_ == 0 ? !chunks_.empty() : size_ + 2 * kChunk <= capacity()) free_last_chunk();
  }

  size_t bytes() const { return bytes_; }
  // Call this when the newest state no longer needs the heap's items.
  void abandon() {
    abandoned_ = true;
    blocks_.uncount_live(bytes_);
  }
  // Frees one chunk for each unit of `budget`, and returns true if more remain. The items may
  // already be freed.
  bool dismantle(size_t& budget) {
    size_ = 0;
    for (; !chunks_.empty(); --budget) {
      if (budget == 0) return true;
      free_last_chunk();
    }
    return false;
  }

  void check_invariants() const {
    for (uint32_t place = 0; place < size_; ++place) {
      const T& what = *slot(place).what;
      RAM_CHECK((kOfFields ? what.field_place() : what.end_place()) == place);
      RAM_CHECK(place == 0 || slot(parent_of(place)).at <= slot(place).at);
    }
  }

 private:
  // The first chunk grows by doubling, and the others are allocated at full size. So no copy is
  // large.
  static constexpr uint32_t kChunk = 2048;
  static constexpr uint32_t kFirst = 8;

  static uint32_t parent_of(uint32_t place) { return (place - 1) / kChildren; }
  Member& slot(uint32_t place) { return chunks_[place / kChunk][place % kChunk]; }
  const Member& slot(uint32_t place) const { return chunks_[place / kChunk][place % kChunk]; }
  size_t capacity() const { return chunks_.size() > 1 ? chunks_.size() * kChunk : first_capacity_; }

  void put(uint32_t place, const Member& member) {
    slot(place) = member;
    kOfFields ? member.what->set_field_place(place) : member.what->set_end_place(place);
  }
  void rise(uint32_t place, const Member& member) {
    for (; place > 0; place = parent_of(place)) {
      const Member& parent = slot(parent_of(place));
      if (parent.at <= member.at) break;
      put(place, parent);
    }
    put(place, member);
  }
  void sink(uint32_t place, const Member& member) {
    for (uint64_t first; (first = uint64_t{place} * kChildren + 1) < size_;) {
      auto least = static_cast<uint32_t>(first);
      const auto end = static_cast<uint32_t>(std::min<uint64_t>(first + kChildren, size_));
      for (uint32_t child = least + 1; child < end; ++child) {
        if (slot(child).at < slot(least).at) least = child;
      }
      if (member.at <= slot(least).at) break;
      put(place, slot(least));
      place = least;
    }
    put(place, member);
  }

  void make_room() {
    RAM_CHECK(size_ < UINT32_MAX);
    if (size_ < capacity()) return;
    if (size_ >= kChunk || chunks_.empty()) {
      const uint32_t members = chunks_.empty() ? kFirst : kChunk;
      if (chunks_.empty()) first_capacity_ = kFirst;
      chunks_.push_back(std::make_unique<Member[]>(members));
      count(bytes_for(members));
      return;
    }
    auto larger = std::make_unique<Member[]>(2 * first_capacity_);
    std::copy_n(chunks_[0].get(), size_, larger.get());
    chunks_[0] = std::move(larger);
    count(bytes_for(2 * first_capacity_) - bytes_for(first_capacity_));
    first_capacity_ *= 2;
  }
  void free_last_chunk() {
    const size_t bytes = bytes_for(chunks_.size() > 1 ? kChunk : first_capacity_);
    chunks_.pop_back();
    if (chunks_.empty()) first_capacity_ = 0;
    bytes_ -= bytes;
    blocks_.uncount_outside(bytes);
    if (!abandoned_) blocks_.uncount_live(bytes);
  }
  static size_t bytes_for(uint32_t members) { return Blocks::cost(sizeof(Member) * members); }
  void count(size_t bytes) {
    bytes_ += bytes;
    blocks_.count_outside(bytes);
    blocks_.count_live(bytes);
  }

  Blocks& blocks_;
  std::vector<std::unique_ptr<Member[]>> chunks_;
  uint32_t first_capacity_ = 0;
  uint32_t size_ = 0;
  size_t bytes_ = 0;
  bool abandoned_ = false;
};

// Ordered by the earliest deadline of a hash field.
template <class T>
using FieldExpiryHeap = ExpiryHeap<T, true>;

}  // namespace ram::store
