#include "value/inline_collection.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <vector>

#include "value/kind.h"

namespace ram::value {
namespace {

constexpr size_t varint_size(uint64_t number) {
  return (static_cast<size_t>(std::bit_width(number | 1U)) + 6) / 7;
}

std::string_view first_string(Kind kind, const Element& element) {
  return kind == Kind::kList ? element.value : element.key;
}

// A varint of `head`, and `text`.
char* write_string(char* to, uint64_t head, std::string_view text) {
  for (; head >= 0x80; head >>= 7U) *to++ = static_cast<char>(head | 0x80U);
  *to++ = static_cast<char>(head);
  return to + text.copy(to, text.size());
}

// The keys of one collection often have the same length and beginning, and seldom the same end.
bool is_same_key(std::string_view a, std::string_view b) {
  return a.size() == b.size() && (a.empty() || (a.back() == b.back() && a == b));
}

}  // namespace

size_t inline_size(Kind kind, const Element& element) {
  const size_t first = first_string(kind, element).size();
  size_t size = varint_size(2 * first) + first;
  if (kind == Kind::kSortedSet) size += sizeof element.score;
  if (has_key_and_value(kind)) size += varint_size(element.value.size()) + element.value.size();
  return size;
}

void write_inline(char* to, Kind kind, const Element& element) {
  if (kind == Kind::kSortedSet) {
    // As in a tree, -0 becomes 0.
    const double score = element.score == 0 ? 0.0 : element.score;
    std::memcpy(to, &score, sizeof score);
    to += sizeof score;
  }
  const std::string_view first = first_string(kind, element);
  to = write_string(to, 2 * first.size(), first);
  if (has_key_and_value(kind)) write_string(to, element.value.size(), element.value);
}

std::optional<InlineSpot> find_inline(Kind kind, std::string_view bytes, std::string_view key) {
  for (InlineReader reader(kind, bytes); reader.more();) {
    const size_t begin = reader.offset();
    const Element element = reader.next();
    if (is_same_key(element.key, key)) return InlineSpot{begin, reader.offset(), element};
  }
  return std::nullopt;
}

bool is_valid_inline(uint8_t type, std::string_view value) {
  if (type >= kKinds) return false;
  const Kind kind = kind_of(type);
  if (kind == Kind::kString) return true;
  if (value.size() > kInlineCollectionBytesMax) return false;
  const tree::Order order = order_of(kind);
  const bool is_sorted = order == tree::Order::kScored || order == tree::Order::kBytes;
  std::vector<std::string_view> keys;
  InlineReader reader(kind, value);
  for (Element last; reader.more();) {
    const Element element = reader.next();
    if (std::isnan(element.score)) return false;
    if (is_sorted && !keys.empty() && !is_before(last, element)) return false;
    keys.push_back(element.key);
    last = element;
  }
  if (!reader.ok() || keys.empty() || keys.size() != reader.count()) return false;
  if (kind == Kind::kList) return true;
  std::ranges::sort(keys);
  return std::ranges::adjacent_find(keys) == keys.end();
}

}  // namespace ram::value
