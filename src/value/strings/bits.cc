#include "value/strings/bits.h"

namespace ram::value {
namespace {
namespace bit_field {

// Holds every sum of two numbers that a field may have.
using Wide = __int128;

void set_bits(std::string& bytes, uint64_t at, unsigned width, uint64_t number) {
  for (uint64_t bit = at + width; bit > at; number >>= 1U) {
    --bit;
    const auto mask = static_cast<uint8_t>(0x80U >> (bit % 8));
    auto byte = static_cast<uint8_t>(bytes[bit / 8]);
    byte = static_cast<uint8_t>((number & 1U) != 0 ? byte | mask : byte & ~mask);
    bytes[bit / 8] = static_cast<char>(byte);
  }
}

int64_t number_of(const BitField& field, uint64_t bits) {
  const unsigned unused = 64 - field.width;
  if (!field.is_signed) return static_cast<int64_t>(bits);
  return static_cast<int64_t>(bits << unused) >> unused;
}

// Nothing: the number is too large or too small, and that is to fail.
std::optional<uint64_t> bits_of(const BitField& field, Wide number) {
  const Wide most = (Wide{1} << (field.is_signed ? field.width - 1 : field.width)) - 1;
  const Wide least = field.is_signed ? -most - 1 : 0;
  if (number < least || number > most) {
    if (field.overflow == BitField::Overflow::kFail) return std::nullopt;
    if (field.overflow == BitField::Overflow::kSaturate) number = number < least ? least : most;
  }
  return static_cast<uint64_t>(number) & (~uint64_t{0} >> (64 - field.width));
}

}  // namespace bit_field
}  // namespace

uint64_t bits_at(std::string_view bytes, uint64_t at, unsigned width) {
  uint64_t number = 0;
  for (uint64_t bit = at; bit < at + width; ++bit) {
    const bool is_set =
        bit / 8 < bytes.size() && (static_cast<uint8_t>(bytes[bit / 8]) >> (7 - bit % 8) & 1U) != 0;
    number = number << 1U | static_cast<uint64_t>(is_set);
  }
  return number;
}

std::string BitField::bytes_in(const View& string) const {
  std::string bytes;
  string.append_to(bytes, first_byte(), end_byte() - first_byte());
  bytes.resize(end_byte() - first_byte());
  return bytes;
}

std::optional<int64_t> BitField::apply(std::string& bytes) const {
  using bit_field::Wide;
  const int64_t before = bit_field::number_of(*this, bits_at(bytes, at % 8, width));
  if (!writes()) return before;
  const bool adds = action == Action::kAdd;
  // As in Redis, what is set in an unsigned field is itself read as unsigned.
  const Wide wanted = adds        ? Wide{before} + operand
                      : is_signed ? Wide{operand}
                                  : Wide{static_cast<uint64_t>(operand)};
  const std::optional<uint64_t> bits = bit_field::bits_of(*this, wanted);
  if (!bits) return std::nullopt;
  bit_field::set_bits(bytes, at % 8, width, *bits);
  return adds ? bit_field::number_of(*this, *bits) : before;
}

}  // namespace ram::value
