// What a client sent and we still need: bytes in one block, named by their place in the whole
// stream.
//
// Commands that wait keep their words here, as offsets, so the block may move when it grows. The
// kernel reads straight into space().
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <string_view>

#include "base/check.h"

namespace ram::resp {

class Input {
 public:
  // Offsets in the stream: of the first byte kept, and behind the last one.
  uint64_t begin() const { return begin_; }
  uint64_t end() const { return begin_ + size_; }
  size_t size() const { return size_; }
  size_t capacity() const { return capacity_; }

  // The kept bytes from `offset` on. Requires: begin() <= offset <= end().
  std::span<char> from(uint64_t offset) {
    RAM_CHECK(begin_ <= offset && offset <= end());
    const auto skipped = static_cast<size_t>(offset - begin_);
    return {block_.get() + first_ + skipped, size_ - skipped};
  }

  // Memory for what comes next; valid until the next call of anything here.
  std::span<char> space() {
    if (capacity_ - first_ - size_ < kSpaceMin) make_room();
    return {block_.get() + first_ + size_, capacity_ - first_ - size_};
  }
  // Bytes up to `end` are to come, and are wanted in one piece: the block moves once, not each time
  // that it has doubled. What never comes takes no memory.
  void expect(uint64_t end) {
    RAM_CHECK(end >= begin_);
    const size_t wanted = static_cast<size_t>(end - begin_) + kSpaceMin;
    if (wanted > capacity_) {
      move_to(std::max({kFirst, 2 * capacity_, wanted}));
    } else if (wanted > capacity_ - first_) {
      move_to_front();
    }
  }
  // `bytes` of space() were filled.
  void filled(size_t bytes) {
    RAM_CHECK(bytes <= capacity_ - first_ - size_);
    size_ += bytes;
  }

  // Bytes before `offset` are not needed any more.
  void release_to(uint64_t offset) {
    RAM_CHECK(begin_ <= offset && offset <= end());
    const auto released = static_cast<size_t>(offset - begin_);
    begin_ = offset;
    size_ -= released;
    first_ = size_ == 0 ? 0 : first_ + released;
    if (size_ == 0 && capacity_ > kKeptMax) release();
  }

  // Gives back most of a block that is mostly empty.
  void shrink() {
    if (capacity_ > std::max(kFirst, 3 * size_)) move_to(std::max(kFirst, 2 * size_));
  }
  // The same for input that may be kept for long, while nothing more comes.
  void shrink_to_fit() {
    if (capacity_ > 2 * size_) size_ == 0 ? release() : move_to(size_);
  }
  // Gives the block back. Requires: nothing is kept.
  void release() {
    RAM_CHECK(size_ == 0);
    block_.reset();
    capacity_ = first_ = 0;
  }

 private:
  static constexpr size_t kSpaceMin = 4096;
  static constexpr size_t kFirst = 16'384;
  static constexpr size_t kKeptMax = 65'536;  // an empty block beyond this is given back

  void make_room() {
    // What is kept moves to the front if that frees half of the block; else the block doubles.
    if (first_ < capacity_ / 2 || capacity_ - size_ < kSpaceMin) {
      move_to(std::max(kFirst, 2 * capacity_));
    } else {
      move_to_front();
    }
  }
  void move_to(size_t capacity) {
    auto block = std::make_unique_for_overwrite<char[]>(capacity);
    if (size_ > 0) std::memcpy(block.get(), block_.get() + first_, size_);
    block_ = std::move(block);
    capacity_ = capacity;
    first_ = 0;
  }
  void move_to_front() {
    std::memmove(block_.get(), block_.get() + first_, size_);
    first_ = 0;
  }

  std::unique_ptr<char[]> block_;
  size_t capacity_ = 0;
  size_t first_ = 0;  // where in the block the kept bytes begin
  size_t size_ = 0;
  uint64_t begin_ = 0;
};

}  // namespace ram::resp
