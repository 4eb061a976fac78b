// A byte buffer with free space in front. Each layer can prepend its header there, without copying
// a payload of up to 16 MiB.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/codec.h"

namespace ram {

class HeadroomBuffer {
 public:
  // Enough for the headers of a transaction and of its record. Prepending more causes a copy.
  static constexpr size_t kRoom = 80;

  HeadroomBuffer() = default;
  // The content is `bytes` from the offset `room` on. The constructor is implicit, because most
  // payloads are plain strings without headroom.
  HeadroomBuffer(std::string bytes, size_t room = 0)  // NOLINT(google-explicit-constructor)
      : bytes_(std::move(bytes)), room_(room) {}

  std::string_view view() const { return std::string_view(bytes_).substr(room_); }
  size_t size() const { return bytes_.size() - room_; }

  // Adds `bytes` in front, for the caller to write.
  char* grow_front(size_t bytes) {
    if (bytes > room_) [[unlikely]] {
      bytes_.insert(0, bytes - room_, '\0');
      room_ = bytes;
    }
    room_ -= bytes;
    return bytes_.data() + room_;
  }
  void put_in_front(std::string_view head) { head.copy(grow_front(head.size()), head.size()); }
  // Returns a writer that appends to the content.
  Writer end() { return Writer(bytes_); }

  SharedBytes share() && {
    const SharedBytes block(std::move(bytes_));
    return block.part(room_, block.size() - room_);
  }

 private:
  std::string bytes_;
  size_t room_ = 0;
};

}  // namespace ram
