#include "cli/bench/reply_reader.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace ram::cli {
namespace {

// A head is a number, but that of a text or an error, which may be long.
constexpr size_t kReplyLineBytesMax = size_t{64} << 10;
constexpr int64_t kCountMax = int64_t{1} << 32;

}  // namespace

ReplyReader::Next ReplyReader::next(std::string_view& input) {
  if (parts_ == 0) {
    parts_ = 1;
    is_first_ = true;
    error_.clear();
  }
  while (true) {
    if (skip_ > 0) {
      const size_t skipped = std::min<uint64_t>(skip_, input.size());
      input.remove_prefix(skipped);
      skip_ -= skipped;
      if (skip_ > 0) return Next::kMore;
      --parts_;
    }
    if (parts_ == 0) return Next::kReply;

    const size_t end = input.find('\n');
    line_ += input.substr(0, end);
    if (line_.size() > kReplyLineBytesMax) return Next::kMalformed;
    input.remove_prefix(end == std::string_view::npos ? input.size() : end + 1);
    if (end == std::string_view::npos) return Next::kMore;
    if (!read_head()) return Next::kMalformed;
    line_.clear();
  }
}

// Of the next part, whose line is whole, less its line feed.
bool ReplyReader::read_head() {
  if (line_.size() < 2 || line_.back() != '\r') return false;
  const char kind = line_.front();
  const std::string_view text = std::string_view(line_).substr(1, line_.size() - 2);
  // EXEC answers with those of its commands.
  if (std::exchange(is_first_, false)) {
    if (kind == '-') error_ = text;
    is_nothing_ = kind == '$' && text == "-1";
  }
  if (kind == '+' || kind == '-' || kind == ':') {
    --parts_;
    return true;
  }
  if (kind != '$' && kind != '*') return false;
  int64_t count = 0;
  const auto [rest, trouble] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (trouble != std::errc() || rest != text.data() + text.size()) return false;
  if (count < -1 || count > kCountMax) return false;
  if (kind == '$' && count >= 0) {
    skip_ = static_cast<uint64_t>(count) + 2;
  } else {
    // Nothing, or as many parts in the place of this one.
    parts_ += static_cast<uint64_t>(std::max<int64_t>(count, 0)) - 1;
  }
  return true;
}

}  // namespace ram::cli
