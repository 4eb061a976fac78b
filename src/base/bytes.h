// Immutable bytes that many may hold: a log entry, a frame, a piece of a state.
//
// A SharedBytes is a view that keeps alive the block it looks into, so that a received frame is
// never copied: its entries, and what the log keeps of them, all point into it. shared_ptr, because
// a block lives until the last of log, links and machine lets go of it, in any order.
//
// Immutable; copies may be used from any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"

namespace ram {

class SharedBytes {
 public:
  SharedBytes() = default;

  // Takes over `bytes`; one allocation.
  explicit SharedBytes(std::string bytes) {
    auto block = std::make_shared<const std::string>(std::move(bytes));
    data_ = block->data();
    size_ = narrow(block->size());
    block_bytes_ = static_cast<uint32_t>(std::min<size_t>(block->capacity(), UINT32_MAX));
    block_ = std::move(block);
  }

  // `view` is what `block` keeps alive.
  SharedBytes(std::shared_ptr<const void> block, std::string_view view)
      : block_(std::move(block)),
        data_(view.data()),
        size_(narrow(view.size())),
        block_bytes_(size_) {}

  // A part of this, sharing its block. Requires: within size().
  SharedBytes part(size_t from, size_t size) const { return part(view().substr(from, size)); }
  // Requires: `inside` lies within view().
  SharedBytes part(std::string_view inside) const {
    SharedBytes part = *this;
    part.data_ = inside.data();
    part.size_ = static_cast<uint32_t>(inside.size());
    return part;
  }

  std::string_view view() const { return {data_, size_}; }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const std::shared_ptr<const void>& block() const { return block_; }
  // The memory that this keeps alive: the whole block, with its unused capacity.
  size_t block_bytes() const { return block_bytes_; }

 private:
  static uint32_t narrow(size_t size) {
    RAM_CHECK(size <= UINT32_MAX);
    return static_cast<uint32_t>(size);
  }

  std::shared_ptr<const void> block_;
  const char* data_ = nullptr;
  // 32 bits each, because the size of this class is part of `used_memory`.
  uint32_t size_ = 0;
  uint32_t block_bytes_ = 0;
};

}  // namespace ram
