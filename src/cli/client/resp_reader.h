// Replies of the Redis protocol (RESP2), from bytes that come piece by piece.
//
// Total, whatever the bytes: replies are bounded in size and depth. Not thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cli/client/resp_client.h"

namespace ram::cli {

class RespReader {
 public:
  // Appends what comes next. False: nothing does.
  using Source = std::function<bool(std::string& input)>;

  explicit RespReader(Source source) : source_(std::move(source)) {}

  // The next reply. Nothing: the source has no more, or that was no RESP.
  std::optional<RespValue> read() { return read_value(0); }

 private:
  std::optional<RespValue> read_value(int depth);
  std::optional<RespValue> read_bulk(std::string_view size_text);
  std::optional<RespValue> read_array(std::string_view count_text, int depth);
  std::optional<std::string> read_line();
  bool receive();

  const Source source_;
  std::string input_;
  size_t at_ = 0;
};

}  // namespace ram::cli
