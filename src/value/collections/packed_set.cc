#include "value/collections/packed_set.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <vector>

#include "value/decimal.h"
#include "value/zigzag.h"

namespace ram::value {
namespace {
namespace packing {

size_t width_of(int64_t number) {
  return 8 - static_cast<size_t>(std::countl_zero(zigzag(number) | 1U)) / 8;
}

void set_head(std::string& bytes, size_t head) {
  const auto word = static_cast<uint16_t>(head);
  std::memcpy(bytes.data(), &word, sizeof word);
}

template <class Numbers>
std::string encode(const Numbers& ascending, size_t width) {
  std::string bytes(kInlineHeadBytes + ascending.size() * width, '\0');
  set_head(bytes, kInlineIsPacked + ascending.size());
  for (size_t rank = 0; rank < ascending.size(); ++rank) {
    const int64_t number = ascending[rank];
    std::memcpy(bytes.data() + kInlineHeadBytes + rank * width, &number, width);
  }
  return bytes;
}

}  // namespace packing
}  // namespace

bool is_valid_packed(std::string_view bytes) {
  const size_t count = inline_count(bytes);
  if (count == 0 || count > kPackedMembersMax) return false;
  if (inline_head(bytes) != kInlineIsPacked + count) return false;
  const size_t size = bytes.size() - kInlineHeadBytes;
  if (size == 0 || size % count != 0 || size > count * sizeof(int64_t)) return false;
  const PackedSet set(bytes);
  for (size_t rank = 1; rank < count; ++rank) {
    if (set[rank - 1] >= set[rank]) return false;
  }
  return true;
}

PackedSet::PackedSet(std::string_view bytes)
    : numbers_(bytes.data() + kInlineHeadBytes),
      size_(inline_count(bytes)),
      width_((bytes.size() - kInlineHeadBytes) / std::max<size_t>(size_, 1)) {}

int64_t PackedSet::operator[](size_t rank) const {
  // The number is read into the top of a word, so that the shift extends its sign.
  int64_t word = 0;
  const size_t end = (rank + 1) * width_;
  if (end >= sizeof word) [[likely]] {
    std::memcpy(&word, numbers_ + end - sizeof word, sizeof word);
  } else {
    std::memcpy(reinterpret_cast<char*>(&word) + sizeof word - end, numbers_, end);
  }
  return word >> (8 * (sizeof word - width_) % 64);
}

[[gnu::flatten]] size_t PackedSet::count_below(int64_t number) const {
  size_t first = 0;
  for (size_t left = size_; left > 1; left -= left / 2) {
    first += (*this)[first + left / 2] < number ? left / 2 : 0;
  }
  return first + ((*this)[first] < number ? 1 : 0);
}

std::optional<uint64_t> PackedSet::rank_of(std::string_view member) const {
  const std::optional<int64_t> number = parse_decimal(member);
  if (!number) return std::nullopt;
  const size_t rank = count_below(*number);
  if (rank == size_ || (*this)[rank] != *number) return std::nullopt;
  return rank;
}

std::optional<std::string> pack_set(std::string_view unpacked) {
  std::vector<int64_t> numbers;
  numbers.reserve(inline_count(unpacked));
  size_t width = 1;
  for (InlineReader reader(Kind::kSet, unpacked); reader.more();) {
    const std::optional<int64_t> number = parse_decimal(reader.next().key);
    if (!number) return std::nullopt;
    numbers.push_back(*number);
    width = std::max(width, packing::width_of(*number));
  }
  std::ranges::sort(numbers);
  return packing::encode(numbers, width);
}

std::string unpack_set(std::string_view packed) {
  const PackedSet set(packed);
  std::string bytes(kInlineHeadBytes, '\0');
  packing::set_head(bytes, set.size());
  for (size_t rank = 0; rank < set.size(); ++rank) {
    const Decimal number(set[rank]);
    const Element member{.key = number.text()};
    const size_t offset = bytes.size();
    bytes.resize(offset + inline_size(Kind::kSet, member));
    write_inline(bytes.data() + offset, Kind::kSet, member);
  }
  return bytes;
}

void insert_packed(std::string& packed, int64_t number) {
  const PackedSet old(packed);
  const size_t rank = old.count_below(number);
  const size_t width = std::max(old.width(), packing::width_of(number));
  if (width > old.width()) packed = packing::encode(old, width);
  packed.insert(kInlineHeadBytes + rank * width, reinterpret_cast<const char*>(&number), width);
  packing::set_head(packed, inline_head(packed) + size_t{1});
}

void erase_packed(std::string& packed, size_t first, size_t count) {
  const size_t width = PackedSet(packed).width();
  packed.erase(kInlineHeadBytes + first * width, count * width);
  packing::set_head(packed, count == inline_count(packed) ? 0 : inline_head(packed) - count);
}

}  // namespace ram::value
