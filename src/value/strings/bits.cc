#include "value/strings/bits.h"

namespace ram::value {
namespace {
namespace bit_field {

// Holds every sum of two numbers that a field may have.
using Wide = __int128;

// Requires: the field ends in the last of `bytes`.
void flip_bits(std::string& bytes, uint64_t end, uint64_t flipped) {
  Wide mask = Wide{flipped} << (8 * bytes.size() - end);
  for (size_t at = bytes.size(); mask != 0; mask >>= 8U) bytes[--at] ^= static_cast<char>(mask);
}

int64_t number_of(const BitField& field, uint64_t bits) {
  const unsigned unused = 64 - field.width;
  if (!field.is_signed) return static_cast<int64_t>(bits);
  return static_cast<int64_t>(bits << unused) >> unused;
}

// Returns nullopt if the number is out of range and the overflow mode is kFail.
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
  const uint64_t end = at + width;
  bit_field::Wide window = 0;
  for (uint64_t byte = at / 8; 8 * byte < end; ++byte) {
    window = window << 8U | (byte < bytes.size() ? static_cast<uint8_t>(bytes[byte]) : 0);
  }
  return static_cast<uint64_t>(window >> (-end % 8) & ((bit_field::Wide{1} << width) - 1));
}

std::string BitField::bytes_in(const View& string) const {
  const size_t size = end_byte() - first_byte();
  std::string bytes(string.piece(first_byte()).substr(0, size));
  if (bytes.size() < size) {
    bytes += string.piece(first_byte() + bytes.size()).substr(0, size - bytes.size());
    bytes.resize(size);
  }
  return bytes;
}

std::optional<int64_t> BitField::apply(std::string& bytes) const {
  using bit_field::Wide;
  const uint64_t old_bits = bits_at(bytes, at % 8, width);
  const int64_t before = bit_field::number_of(*this, old_bits);
  if (!writes()) return before;
  const bool adds = action == Action::kAdd;
  // As in Redis, what is set in an unsigned field is itself read as unsigned.
  const Wide wanted = adds        ? Wide{before} + operand
                      : is_signed ? Wide{operand}
                                  : Wide{static_cast<uint64_t>(operand)};
  const std::optional<uint64_t> bits = bit_field::bits_of(*this, wanted);
  if (!bits) return std::nullopt;
  bit_field::flip_bits(bytes, at % 8 + width, old_bits ^ *bits);
  return adds ? bit_field::number_of(*this, *bits) : before;
}

}  // namespace ram::value
