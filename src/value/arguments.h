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

#include <bit>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/codec.h"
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

class ArgumentWriter {
 public:
  ArgumentWriter() = default;
  explicit ArgumentWriter(std::span<const std::string_view> words) {
    size_t bytes = 0;
    for (const std::string_view word : words) bytes += word.size() + 2;  // most lengths take less
    bytes_.reserve(bytes);
    for (const std::string_view word : words) add(word);
  }

  ArgumentWriter& add(std::string_view word) {
    Writer(bytes_).bytes(word);
    ++count_;
    return *this;
  }
  ArgumentWriter& add_score(double score) { return add(score_bytes(score)); }

  size_t bytes() const { return bytes_.size(); }
  uint32_t count() const { return count_; }

  // Returns `operation` with these arguments. The result refers to this writer.
  Operation in(Operation operation) const {
    operation.value = bytes_;
    operation.count = count_;
    return operation;
  }

 private:
  std::string bytes_;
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
