// A growing string of bytes for one key. Unlike std::string, it needs no allocation for the usual
// keys, and lets a loop write through a pointer.
//
// One thread.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

namespace ram::beam {

class KeyBuffer {
 public:
  KeyBuffer() {}  // NOLINT(*-member-init,*-equals-default): short_ is written before it is read
  KeyBuffer(const KeyBuffer&) = delete;
  KeyBuffer& operator=(const KeyBuffer&) = delete;

  size_t size() const { return static_cast<size_t>(end_ - begin_); }
  std::string_view view() const { return {begin_, size()}; }
  char& operator[](size_t index) { return begin_[index]; }

  // Returns the end, after which `bytes` may be written. Then call set_end().
  char* reserve(size_t bytes) {
    if (static_cast<size_t>(limit_ - end_) < bytes) [[unlikely]] {
      grow(bytes);
    }
    return end_;
  }
  void set_end(char* end) { end_ = end; }
  void truncate(size_t size) { end_ = begin_ + size; }

  void push_back(char byte) {
    char* const at = reserve(1);
    *at = byte;
    end_ = at + 1;
  }
  KeyBuffer& append(std::string_view bytes) {
    char* const at = reserve(bytes.size());
    end_ = at + bytes.copy(at, bytes.size());
    return *this;
  }

 private:
  [[gnu::noinline]] void grow(size_t bytes) {
    std::vector<char> larger(2 * (size() + bytes));
    end_ = larger.data() + view().copy(larger.data(), size());
    long_ = std::move(larger);
    begin_ = long_.data();
    limit_ = begin_ + long_.size();
  }

  std::array<char, 1024> short_;
  std::vector<char> long_;
  char* begin_ = short_.data();
  char* end_ = begin_;
  char* limit_ = begin_ + short_.size();
};

}  // namespace ram::beam
