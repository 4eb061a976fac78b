// Copies of many short strings, in few allocations.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/copy_bytes.h"

namespace ram::resp::rdb {

class WordList {
 public:
  WordList() = default;
  WordList(const WordList&) = delete;
  WordList& operator=(const WordList&) = delete;

  [[gnu::always_inline]] void add(std::string_view word) {
    char* const copy = word.size() < free_.size() ? take(word.size()) : allocate(word.size());
    copy_bytes(copy, word);
    words_.emplace_back(copy, word.size());
  }
  void clear() {
    words_.clear();
    blocks_.clear();
    free_ = {};
  }
  // The span is valid until the next add(), and its strings until clear().
  std::span<const std::string_view> words() const { return words_; }

 private:
  static constexpr size_t kUsualWords = 32;
  static constexpr size_t kFirstBlockBytes = 512;
  static constexpr size_t kBlockBytes = size_t{16} << 10;

  char* take(size_t bytes) { return std::exchange(free_, free_.subspan(bytes)).data(); }
  char* add_block(size_t bytes) {
    return blocks_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get();
  }
  // A long word gets its own block, so that little of the shared ones is left unused.
  [[gnu::noinline]] char* allocate(size_t bytes) {
    if (bytes > kFirstBlockBytes) return add_block(bytes);
    words_.reserve(kUsualWords);
    const size_t size = blocks_.empty() ? kFirstBlockBytes : kBlockBytes;
    free_ = {add_block(size), size};
    return take(bytes);
  }

  std::vector<std::string_view> words_;
  std::vector<std::unique_ptr<char[]>> blocks_;
  std::span<char> free_;
};

}  // namespace ram::resp::rdb
