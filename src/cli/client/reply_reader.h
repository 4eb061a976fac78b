// Parses a server's RESP2 replies from bytes that arrive in pieces of any size.
//
// A reader either builds each reply as a RespValue, or only finds where it ends. The second mode
// copies no values, which keeps `ram bench` faster than the servers that it measures.
//
// Accepts any bytes: replies that are built are bounded in size and depth. Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/reason.h"

namespace ram::cli {

struct RespValue {
  enum class Kind : uint8_t { kText, kError, kInteger, kNull, kArray };
  Kind kind = Kind::kNull;
  Reason reason = Reason::kNone;  // kError
  std::string text;               // kText, kError
  int64_t integer = 0;
  std::vector<RespValue> items;

  // The value of `name` in a map, which RESP2 sends as an array. A null if there is none.
  const RespValue& field(std::string_view name) const;
};

class ReplyReader {
 public:
  enum class Mode : uint8_t { kSkipValues, kBuildValues };
  enum class Next : uint8_t { kReply, kMore, kMalformed };

  explicit ReplyReader(Mode mode) : builds_(mode == Mode::kBuildValues) {}

  // Call it only between replies, or with the current mode.
  void set_mode(Mode mode) { builds_ = mode == Mode::kBuildValues; }

  // Consumes the front of `input`: up to the end of a reply, or all of it.
  Next next(std::string_view& input);

  // These describe the reply that next() has just completed.
  // The text of an error reply; empty for any other reply.
  const std::string& error() const { return error_; }
  // Whether the reply is a null bulk string.
  bool is_null() const { return is_null_; }
  bool is_empty_array() const { return is_empty_array_; }
  // Requires: kBuildValues.
  RespValue take_value() { return std::move(value_); }

 private:
  bool read_header(std::string_view line);
  bool build(char type, std::string_view text, int64_t count);
  RespValue& last_element();

  bool builds_;
  bool is_first_ = true;          // the next element is the reply itself
  uint64_t elements_left_ = 0;    // of the current reply, at all depths
  uint64_t bulk_bytes_left_ = 0;  // of the current bulk string, with its CRLF
  std::string line_;              // a header line that is not complete yet
  std::string error_;
  bool is_null_ = false;
  bool is_empty_array_ = false;

  // Only for kBuildValues.
  RespValue value_;
  std::vector<int64_t> items_left_;  // of each array that is open, the outermost first
  uint64_t value_bytes_ = 0;
};

}  // namespace ram::cli
