#include "resp/data/bits.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "resp/protocol/numbers.h"

namespace ram::resp {
namespace {

// Of a byte, from its bit `first` on, counted from the highest.
uint8_t from_bit(char byte, uint64_t first) {
  return static_cast<uint8_t>(static_cast<uint8_t>(byte) & (0xffU >> first));
}

}  // namespace

std::optional<uint64_t> parse_bit_offset(std::string_view word, uint64_t bytes_max,
                                         unsigned width) {
  const bool counts_fields = width > 0 && word.starts_with('#');
  const std::optional<int64_t> number = parse_i64(word.substr(counts_fields ? 1 : 0));
  int64_t at = 0;
  if (!number || __builtin_mul_overflow(*number, counts_fields ? width : 1, &at)) return {};
  if (at < 0 || bytes_with(static_cast<uint64_t>(at)) > bytes_max) return {};
  return static_cast<uint64_t>(at);
}

uint64_t bits_at(std::string_view value, uint64_t at, unsigned width) {
  uint64_t number = 0;
  for (uint64_t bit = at; bit < at + width; ++bit) {
    const bool is_set =
        bit / 8 < value.size() && (static_cast<uint8_t>(value[bit / 8]) >> (7 - bit % 8) & 1U) != 0;
    number = number << 1U | static_cast<uint64_t>(is_set);
  }
  return number;
}

void set_bits(std::string& value, uint64_t at, unsigned width, uint64_t number) {
  for (uint64_t bit = at + width; bit > at; number >>= 1U) {
    --bit;
    const auto mask = static_cast<uint8_t>(0x80U >> (bit % 8));
    auto byte = static_cast<uint8_t>(value[bit / 8]);
    byte = static_cast<uint8_t>((number & 1U) != 0 ? byte | mask : byte & ~mask);
    value[bit / 8] = static_cast<char>(byte);
  }
}

uint64_t count_ones(std::string_view value, uint64_t first, uint64_t last) {
  const uint64_t end = last + 1;
  // All of the bytes that they begin and end in, but for what is outside of them there.
  uint64_t count = 0;
  const std::string_view bytes = value.substr(first / 8, (end + 7) / 8 - first / 8);
  size_t at = 0;
  for (uint64_t word = 0; at + sizeof word <= bytes.size(); at += sizeof word) {
    std::memcpy(&word, bytes.data() + at, sizeof word);
    count += static_cast<uint64_t>(std::popcount(word));
  }
  for (; at < bytes.size(); ++at) {
    count += static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(bytes[at])));
  }
  const auto before = static_cast<uint8_t>(static_cast<uint8_t>(bytes.front()) ^
                                           from_bit(bytes.front(), first % 8));
  const uint8_t behind = end % 8 == 0 ? uint8_t{0} : from_bit(bytes.back(), end % 8);
  return count - static_cast<uint64_t>(std::popcount(before) + std::popcount(behind));
}

std::optional<uint64_t> find_bit(std::string_view value, bool wanted, uint64_t first,
                                 uint64_t last) {
  const char without = wanted ? '\0' : '\xff';
  uint64_t at = first;
  while (at <= last) {
    if (value[at / 8] == without) {
      const size_t next = value.find_first_not_of(without, at / 8);
      if (next == std::string_view::npos) return std::nullopt;
      at = std::max<uint64_t>(at, next * 8);
    } else if ((bits_at(value, at, 1) != 0) == wanted) {
      return at;
    } else {
      ++at;
    }
  }
  return std::nullopt;
}

}  // namespace ram::resp
