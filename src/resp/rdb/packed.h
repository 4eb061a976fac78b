// Iterates over the three compact containers that an RDB file stores as strings: listpacks,
// ziplists (before Redis 7) and intsets. Integers come out as decimal text.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "resp/rdb/rdb_input.h"

namespace ram::resp::rdb {

class Packed {
 public:
  enum class Format : uint8_t { kListpack, kZiplist, kIntset };

  // Damage makes `input` fail. `input` and `bytes` outlive this.
  Packed(Format format, std::string_view bytes, Input& input);

  // False after the last element, and after a failure.
  bool more();
  // These fail if there is no element. The result is valid as long as `bytes`, or else `storage`.
  std::string_view next(std::string& storage);
  int64_t next_integer();

 private:
  std::string_view next_of_listpack(std::string& storage);
  std::string_view next_of_ziplist(std::string& storage);
  std::string_view take(uint64_t count);
  uint8_t take_byte() { return static_cast<uint8_t>(little_endian(take(1))); }
  std::string_view take_integer(size_t bytes, std::string& storage);
  void damaged();

  const Format format_;
  Input& input_;
  std::string_view rest_;         // without the terminator
  std::optional<uint64_t> left_;  // the header's count, if it has one
  size_t width_ = 0;              // of an intset's integers
};

}  // namespace ram::resp::rdb
