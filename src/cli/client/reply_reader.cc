#include "cli/client/reply_reader.h"

#include <algorithm>
#include <charconv>

#include "cli/client/failure.h"

namespace ram::cli {
namespace {

// Only simple strings and errors have long header lines.
constexpr size_t kReplyLineBytesMax = size_t{64} << 10;
constexpr int64_t kCountMax = int64_t{1} << 32;
// For replies that are built.
constexpr uint64_t kReplyBytesMax = uint64_t{64} << 20;
constexpr size_t kDepthMax = 16;

bool read_integer(std::string_view text, int64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

const RespValue& RespValue::field(std::string_view name) const {
  static const RespValue kMissing;
  for (size_t i = 1; i < items.size(); i += 2) {
    if (items[i - 1].text == name) return items[i];
  }
  return kMissing;
}

ReplyReader::Next ReplyReader::next(std::string_view& input) {
  if (elements_left_ == 0) {
    elements_left_ = 1;
    is_first_ = true;
    error_.clear();
  }
  while (true) {
    if (bulk_bytes_left_ > 0) {
      const size_t size = std::min<uint64_t>(bulk_bytes_left_, input.size());
      if (builds_ && bulk_bytes_left_ > 2) {
        last_element().text += input.substr(0, bulk_bytes_left_ - 2);
      }
      input.remove_prefix(size);
      bulk_bytes_left_ -= size;
      if (bulk_bytes_left_ > 0) return Next::kMore;
      --elements_left_;
    }
    if (elements_left_ == 0) return Next::kReply;

    const size_t end = input.find('\n');
    std::string_view line = input.substr(0, end);
    // Only a line that spans two pieces of input is copied.
    if (end == std::string_view::npos || !line_.empty()) line = line_.append(line);
    if (line.size() > kReplyLineBytesMax) return Next::kMalformed;
    input.remove_prefix(end == std::string_view::npos ? input.size() : end + 1);
    if (end == std::string_view::npos) return Next::kMore;
    if (!read_header(line)) return Next::kMalformed;
    line_.clear();
  }
}

// `line` is the header of the next element, without its line feed.
bool ReplyReader::read_header(std::string_view line) {
  if (line.size() < 2 || line.back() != '\r') return false;
  const char type = line.front();
  const std::string_view text = line.substr(1, line.size() - 2);
  // An error inside an array, as EXEC has them, does not make the reply an error.
  if (std::exchange(is_first_, false)) {
    if (type == '-') error_ = text;
    is_null_ = type == '$' && text == "-1";
    is_empty_array_ = type == '*' && text == "0";
    items_left_.clear();
    value_bytes_ = 0;
  }
  int64_t count = 0;
  if (type == '$' || type == '*') {
    if (!read_integer(text, count) || count < -1 || count > kCountMax) return false;
  } else if (type != '+' && type != '-' && type != ':') {
    return false;
  }
  if (type == '$' && count >= 0) {
    bulk_bytes_left_ = static_cast<uint64_t>(count) + 2;
  } else {
    // This element is complete, and the items of an array take its place.
    elements_left_ += static_cast<uint64_t>(std::max<int64_t>(count, 0)) - 1;
  }
  return !builds_ || build(type, text, count);
}

// Adds the element with this header to value_.
bool ReplyReader::build(char type, std::string_view text, int64_t count) {
  using Kind = RespValue::Kind;
  value_bytes_ += text.size() + 3 + bulk_bytes_left_;
  while (!items_left_.empty() && items_left_.back() == 0) items_left_.pop_back();
  if (value_bytes_ > kReplyBytesMax || items_left_.size() > kDepthMax) return false;

  RespValue element;
  if (type == ':') {
    element.kind = Kind::kInteger;
    if (!read_integer(text, element.integer)) return false;
  } else if (type == '+' || type == '-') {
    element.kind = type == '+' ? Kind::kText : Kind::kError;
    element.text = text;
    if (type == '-') element.reason = classify_reply(text);
  } else if (count >= 0) {
    element.kind = type == '$' ? Kind::kText : Kind::kArray;
  }

  if (items_left_.empty()) {
    value_ = std::move(element);
  } else {
    RespValue* parent = &value_;
    for (size_t depth = 1; depth < items_left_.size(); ++depth) parent = &parent->items.back();
    parent->items.push_back(std::move(element));
    --items_left_.back();
  }
  if (type == '*' && count > 0) items_left_.push_back(count);
  return true;
}

RespValue& ReplyReader::last_element() {
  RespValue* last = &value_;
  while (!last->items.empty()) last = &last->items.back();
  return *last;
}

}  // namespace ram::cli
