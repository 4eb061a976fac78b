// Reads the lengths, numbers and strings of the RDB format from untrusted bytes, and computes their
// checksum on the way.
//
// The first failure latches: later reads return zeros and empty strings. So a parser checks ok() in
// each loop and before it uses a result, and needs no other error handling.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::resp::rdb {

uint64_t little_endian(std::string_view bytes);
uint64_t big_endian(std::string_view bytes);
// Requires: 1 to 8 bytes.
int64_t signed_little_endian(std::string_view bytes);

class Input {
 public:
  // Reads into the span, and returns the number of bytes; 0 at the end of the input.
  using Source = std::function<Result<size_t>(std::span<char>)>;

  explicit Input(Source source);
  // `bytes` outlive this. All compressed strings together may expand to `expanded_bytes_max`.
  Input(std::string_view bytes, uint64_t expanded_bytes_max);
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;

  bool ok() const { return status_.ok(); }
  const Status& status() const { return status_; }
  void fail(Status why);
  // Fails with a message that gives the position and says `what` is wrong there.
  void damaged(std::string_view what);

  bool is_in_memory() const { return source_ == nullptr; }
  uint64_t position() const { return window_position_ + at_; }
  // The checksum of all bytes before position().
  uint64_t checksum() const;

  uint8_t byte();
  // Valid until the next call. Requires: `count` is at most 16.
  std::string_view bytes(size_t count);
  uint64_t length();
  // Returns false on a failure, or if the string is longer than `bytes_max`. In that case it is
  // skipped without being held in memory.
  bool string(std::string& out, size_t bytes_max);
  // The same, but `text` may refer to an input in memory instead of to a copy in `storage`.
  bool string(std::string_view& text, std::string& storage, size_t bytes_max);
  void skip_string();
  void skip_lengths(size_t count);

 private:
  uint64_t length_after(uint8_t first);
  // `out` may be null.
  void consume(uint64_t count, std::string* out);
  bool refill();
  bool decompress(std::string& out, size_t bytes_max);

  Source source_;
  Status status_;
  std::string buffer_;
  std::string_view window_;  // the bytes in memory
  size_t at_ = 0;            // in window_
  uint64_t window_position_ = 0;
  uint64_t window_checksum_ = 0;  // of the bytes before window_
  uint64_t expansion_left_ = UINT64_MAX;
  std::string scratch_;
};

}  // namespace ram::resp::rdb
