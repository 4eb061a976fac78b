// Looks where the replies of a server end, in RESP2, without keeping them.
//
// Total, whatever the bytes. Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ram::cli {

class ReplyReader {
 public:
  enum class Next : uint8_t { kReply, kMore, kMalformed };

  // Takes from the front of `input`: up to the end of a reply, or all there is.
  Next next(std::string_view& input);
  // Of the reply that ended: its first line, if that is an error; else empty.
  const std::string& error() const { return error_; }
  // Of the same: it says that there is no such value.
  bool is_nothing() const { return is_nothing_; }

 private:
  bool read_head();

  bool is_first_ = true;  // part of its reply
  uint64_t parts_ = 0;    // of the reply at hand, that have not ended
  uint64_t skip_ = 0;     // bytes of the one at hand, if it is a text
  std::string line_;      // a head that is not whole yet
  std::string error_;
  bool is_nothing_ = false;
};

}  // namespace ram::cli
