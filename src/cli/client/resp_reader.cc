#include "cli/client/resp_reader.h"

#include <charconv>
#include <cstdint>

namespace ram::cli {
namespace {

constexpr size_t kReplyBytesMax = size_t{64} << 20;
constexpr int kDepthMax = 16;

bool read_integer(std::string_view text, int64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

std::optional<RespValue> RespReader::read_value(int depth) {
  const std::optional<std::string> line = read_line();
  if (!line || line->empty() || depth > kDepthMax) return std::nullopt;
  RespValue value;
  const std::string_view rest = std::string_view(*line).substr(1);
  switch (line->front()) {
    case '+':
      value.kind = RespValue::Kind::kText;
      value.text = rest;
      return value;
    case '-':
      value.kind = RespValue::Kind::kError;
      value.text = rest;
      return value;
    case ':':
      value.kind = RespValue::Kind::kInteger;
      if (!read_integer(rest, value.integer)) return std::nullopt;
      return value;
    case '$':
      return read_bulk(rest);
    case '*':
      return read_array(rest, depth);
    default:
      return std::nullopt;
  }
}

std::optional<RespValue> RespReader::read_bulk(std::string_view size_text) {
  int64_t size = 0;
  if (!read_integer(size_text, size)) return std::nullopt;
  if (size == -1) return RespValue{};
  if (size < 0 || static_cast<size_t>(size) > kReplyBytesMax) return std::nullopt;
  const size_t wanted = static_cast<size_t>(size) + 2;
  while (input_.size() - at_ < wanted) {
    if (!receive()) return std::nullopt;
  }
  RespValue value{.kind = RespValue::Kind::kText, .text = input_.substr(at_, wanted - 2)};
  at_ += wanted;
  return value;
}

std::optional<RespValue> RespReader::read_array(std::string_view count_text, int depth) {
  int64_t count = 0;
  if (!read_integer(count_text, count)) return std::nullopt;
  if (count == -1) return RespValue{};
  // Every element takes at least three bytes.
  if (count < 0 || static_cast<size_t>(count) > kReplyBytesMax / 3) return std::nullopt;
  RespValue value{.kind = RespValue::Kind::kArray};
  for (int64_t i = 0; i < count; ++i) {
    std::optional<RespValue> item = read_value(depth + 1);
    if (!item) return std::nullopt;
    value.items.push_back(std::move(*item));
  }
  return value;
}

std::optional<std::string> RespReader::read_line() {
  size_t end = 0;
  while ((end = input_.find("\r\n", at_)) == std::string::npos) {
    if (!receive()) return std::nullopt;
  }
  std::string line = input_.substr(at_, end - at_);
  at_ = end + 2;
  return line;
}

bool RespReader::receive() {
  return input_.size() <= kReplyBytesMax && source_(input_);
}

}  // namespace ram::cli
