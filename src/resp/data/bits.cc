#include "resp/data/bits.h"

#include <algorithm>
#include <bit>

#include "api/detail.h"
#include "base/limits.h"
#include "resp/protocol/numbers.h"
#include "value/strings/byte_kernels.h"
#include "value/strings/patch.h"

namespace ram::resp {
namespace {

// With Redis' default settings.
constexpr uint64_t kRedisStringBytesMax = uint64_t{512} << 20;

// Keeps the bits of `byte` from bit `first` on. Bit 0 is the most significant.
uint8_t from_bit(char byte, uint64_t first) {
  return static_cast<uint8_t>(static_cast<uint8_t>(byte) & (0xffU >> first));
}

uint64_t count_ones_in_piece(std::string_view value, uint64_t first, uint64_t last) {
  const uint64_t end = last + 1;
  // Count whole bytes, and subtract the bits of the first and last byte that lie outside the range.
  const std::string_view bytes = value.substr(first / 8, (end + 7) / 8 - first / 8);
  const uint64_t count = value::byte_kernels().count_ones(bytes);
  const auto before = static_cast<uint8_t>(static_cast<uint8_t>(bytes.front()) ^
                                           from_bit(bytes.front(), first % 8));
  const uint8_t behind = end % 8 == 0 ? uint8_t{0} : from_bit(bytes.back(), end % 8);
  return count - static_cast<uint64_t>(std::popcount(before) + std::popcount(behind));
}

std::optional<uint64_t> find_bit_in_piece(std::string_view value, bool wanted, uint64_t first,
                                          uint64_t last) {
  const char without = wanted ? '\0' : '\xff';
  uint64_t at = first;
  while (at <= last) {
    if (value[at / 8] == without) {
      at = 8 * (at / 8 + value::byte_kernels().count_leading(value.substr(at / 8), without));
    } else if ((value::bits_at(value, at, 1) != 0) == wanted) {
      return at;
    } else {
      ++at;
    }
  }
  return std::nullopt;
}

// The bits [first, last] of `bytes`, which begin at the bit `start` of their string.
struct BitPiece {
  std::string_view bytes;
  uint64_t start;
  uint64_t first;
  uint64_t last;
};

// Calls `each` with the contiguous pieces of a range of bits, until it returns false.
template <class Each>
void for_each_piece(const View& string, uint64_t first, uint64_t last, Each each) {
  while (first <= last) {
    const std::string_view bytes = string.piece(first / 8).substr(0, last / 8 - first / 8 + 1);
    const uint64_t start = first - first % 8;
    const uint64_t end = start + 8 * bytes.size();
    if (!each(BitPiece{bytes, start, first - start, std::min(last, end - 1) - start})) return;
    first = end;
  }
}

}  // namespace

std::optional<uint64_t> parse_bit_offset(std::string_view word, unsigned width) {
  const bool counts_fields = width > 0 && word.starts_with('#');
  const std::optional<int64_t> number = parse_i64(word.substr(counts_fields ? 1 : 0));
  int64_t at = 0;
  if (!number || __builtin_mul_overflow(*number, counts_fields ? width : 1, &at)) return {};
  if (at < 0 || value::bytes_with(static_cast<uint64_t>(at)) > kRedisStringBytesMax) return {};
  return static_cast<uint64_t>(at);
}

bool fields_fit(std::span<const value::BitField> fields, Reply& error) {
  if (size_for(fields) <= kValueBytesMax) return true;
  error.error(std::string(kBadBitOffset) + ": a value may have at most " +
              std::to_string(kValueBytesMax >> 20U) + " MiB (" +
              std::to_string(8 * kValueBytesMax) + " bits); split the bitmap into several keys");
  return false;
}

uint64_t count_ones(const View& string, uint64_t first, uint64_t last) {
  uint64_t count = 0;
  for_each_piece(string, first, last, [&](const BitPiece& piece) {
    count += count_ones_in_piece(piece.bytes, piece.first, piece.last);
    return true;
  });
  return count;
}

std::optional<uint64_t> find_bit(const View& string, bool wanted, uint64_t first, uint64_t last) {
  std::optional<uint64_t> found;
  for_each_piece(string, first, last, [&](const BitPiece& piece) {
    found = find_bit_in_piece(piece.bytes, wanted, piece.first, piece.last);
    if (found) *found += piece.start;
    return !found;
  });
  return found;
}

uint64_t size_for(std::span<const value::BitField> fields) {
  uint64_t size = 0;
  for (const value::BitField& field : fields) {
    if (field.writes()) size = std::max(size, field.end_byte());
  }
  return size;
}

void add_fields(WriteCall& call, std::span<const value::BitField> fields) {
  value::ArgumentWriter arguments;
  for (const value::BitField& field : fields) value::add_field(arguments, field);
  const value::OperationKind kind = size_for(fields) > 0 ? value::kEditBits : value::kReadBits;
  Detail::add(call.batch, arguments.in({.kind = kind, .table = call.table, .key = call.words[1]}));
}

}  // namespace ram::resp
