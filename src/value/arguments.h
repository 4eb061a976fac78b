// The operand `arguments`: a sequence of strings, such as the fields and values of HSET.
//
//   ArgumentWriter fields;
//   fields.add("name").add("bob");
//   Detail::add(batch, fields.in({.kind = kHashSet, .table = table, .key = key}));
//
//   for (ArgumentReader in(operation); in.more();) use(in.next());
//
// Not thread-safe.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/codec.h"
#include "base/copy_bytes.h"
#include "value/operation.h"

namespace ram::value {

// A score as an argument or an answer: its 8 bytes, little-endian.
inline std::string score_bytes(double score) {
  std::string bytes;
  Writer(bytes).u64(std::bit_cast<uint64_t>(score));
  return bytes;
}
inline double score_in(std::string_view bytes) {
  return std::bit_cast<double>(Reader(bytes).u64());
}

// The arguments of most commands are short, and need no allocation.
class ArgumentWriter {
 public:
  ArgumentWriter() = default;
  explicit ArgumentWriter(std::span<const std::string_view> words) {
    size_t size = 0;
    for (const std::string_view word : words) size += word.size() + 2;  // most lengths take less
    if (size > short_.size()) long_.reserve(size);
    for (const std::string_view word : words) add(word);
  }

  [[gnu::always_inline]] ArgumentWriter& add(std::string_view word) {
    ++count_;
    if (size_ + word.size() >= short_.size()) return add_long(word);
    char* const at = short_.data() + size_;
    size_ += 1 + word.size();
    *at = static_cast<char>(word.size());
    copy_bytes(at + 1, word);
    return *this;
  }
  ArgumentWriter& add_score(double score) {
    const auto bytes = std::bit_cast<std::array<char, sizeof score>>(score);
    return add({bytes.data(), bytes.size()});
  }

  size_t bytes() const { return size_; }
  uint32_t count() const { return count_; }

  // Returns `operation` with these arguments. The result refers to this writer.
  Operation in(Operation operation) const {
    operation.value = {long_.empty() ? short_.data() : long_.data(), size_};
    operation.count = count_;
    return operation;
  }

 private:
  [[gnu::noinline]] ArgumentWriter& add_long(std::string_view word) {
    if (long_.empty()) long_.assign(short_.data(), size_);
    Writer(long_).bytes(word);
    size_ = long_.size();
    return *this;
  }

  std::array<char, 128> short_;  // any length that fits in here is a varint of one byte
  std::string long_;             // all bytes, once they have outgrown short_
  size_t size_ = 0;
  uint32_t count_ = 0;
};

// The arguments of an operation that reaches its `run` function have been validated.
class ArgumentReader {
 public:
  explicit ArgumentReader(const Operation& operation) : reader_(operation.value) {}

  bool more() const { return !reader_.rest().empty(); }
  // Empty if there is no further one.
  std::string_view next() { return reader_.bytes(); }
  double next_score() { return score_in(next()); }

 private:
  Reader reader_;
};

}  // namespace ram::value
