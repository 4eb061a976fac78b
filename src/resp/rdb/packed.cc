#include "resp/rdb/packed.h"

#include "resp/protocol/numbers.h"

namespace ram::resp::rdb {
namespace {

constexpr uint64_t kUnknownCount = UINT16_MAX;

std::string_view as_text(int64_t number, std::string& storage) {
  storage = std::to_string(number);
  return storage;
}

}  // namespace

Packed::Packed(Format format, std::string_view bytes, Input& input)
    : format_(format), input_(input), rest_(bytes) {
  const uint64_t first = little_endian(take(4));
  if (format == Format::kIntset) {
    width_ = first;
    left_ = little_endian(take(4));
    if (first != 2 && first != 4 && first != 8) damaged();
    return;
  }
  if (format == Format::kZiplist) (void)take(4);  // the offset of the last element
  if (const uint64_t count = little_endian(take(2)); count != kUnknownCount) left_ = count;
  if (first == bytes.size() && rest_.ends_with('\xff')) {
    rest_.remove_suffix(1);
  } else {
    damaged();
  }
}

bool Packed::more() {
  if (left_ && (*left_ == 0) != rest_.empty()) damaged();
  return input_.ok() && !rest_.empty();
}

std::string_view Packed::next(std::string& storage) {
  if (!more()) {
    damaged();
    return {};
  }
  if (left_) --*left_;
  if (format_ == Format::kIntset) return take_integer(width_, storage);
  return format_ == Format::kListpack ? next_of_listpack(storage) : next_of_ziplist(storage);
}

int64_t Packed::next_integer() {
  std::string storage;
  const std::optional<int64_t> number = parse_i64(next(storage));
  if (!number) damaged();
  return number.value_or(0);
}

// An element is its encoding, its data, and the size of both in groups of seven bits.
std::string_view Packed::next_of_listpack(std::string& storage) {
  const size_t before = rest_.size();
  const uint8_t head = take_byte();
  std::string_view element;
  if (head < 0x80) {
    element = as_text(head, storage);
  } else if (head < 0xc0) {
    element = take(head & 0x3fU);
  } else if (head < 0xe0) {
    const int64_t bits = (head & 0x1fU) << 8U | take_byte();
    element = as_text(bits < 4096 ? bits : bits - 8192, storage);
  } else if (head < 0xf0) {
    element = take((head & 0x0fU) << 8U | take_byte());
  } else if (head == 0xf0) {
    element = take(little_endian(take(4)));
  } else if (head <= 0xf4) {
    element = take_integer(head == 0xf4 ? 8 : head - 0xefU, storage);
  } else {
    damaged();
  }
  const size_t size = before - rest_.size();
  // Servers differ in whether a size such as 16,383 gets a leading group of zeros.
  uint64_t stated = 0;
  while (stated < size && input_.ok()) stated = stated << 7U | (take_byte() & 0x7fU);
  if (stated != size) damaged();
  return element;
}

// An element is the size of the previous one, its encoding, and its data.
std::string_view Packed::next_of_ziplist(std::string& storage) {
  if (take_byte() == 0xfe) (void)take(4);
  const uint8_t head = take_byte();
  if (head < 0x40) return take(head);
  if (head < 0x80) return take((head & 0x3fU) << 8U | take_byte());
  if (head >= 0xf1 && head <= 0xfd) return as_text(head - 0xf1, storage);
  switch (head) {
    case 0x80:
      return take(big_endian(take(4)));
    case 0xc0:
      return take_integer(2, storage);
    case 0xd0:
      return take_integer(4, storage);
    case 0xe0:
      return take_integer(8, storage);
    case 0xf0:
      return take_integer(3, storage);
    case 0xfe:
      return take_integer(1, storage);
    default:
      damaged();
      return {};
  }
}

std::string_view Packed::take(uint64_t count) {
  if (count > rest_.size()) {
    damaged();
    return {};
  }
  const std::string_view taken = rest_.substr(0, count);
  rest_.remove_prefix(count);
  return taken;
}

std::string_view Packed::take_integer(size_t bytes, std::string& storage) {
  const std::string_view digits = take(bytes);
  return digits.empty() ? digits : as_text(signed_little_endian(digits), storage);
}

void Packed::damaged() {
  input_.damaged(format_ == Format::kListpack  ? "a listpack is malformed"
                 : format_ == Format::kZiplist ? "a ziplist is malformed"
                                               : "an intset is malformed");
}

}  // namespace ram::resp::rdb
