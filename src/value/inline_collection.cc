#include "value/inline_collection.h"

#include <algorithm>
#include <bit>
#include <cmath>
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

}  // namespace

Element InlineReader::next() {
  Element element;
  if (kind_ == Kind::kSortedSet) element.score = std::bit_cast<double>(reader_.u64());
  const uint64_t flagged = reader_.varint();
  if (flagged % 2 != 0) reader_.fail();
  (kind_ == Kind::kList ? element.value : element.key) = reader_.raw(flagged / 2);
  if (has_key_and_value(kind_)) element.value = reader_.bytes();
  return element;
}

size_t inline_size(Kind kind, const Element& element) {
  const size_t first = first_string(kind, element).size();
  size_t size = varint_size(2 * first) + first;
  if (kind == Kind::kSortedSet) size += sizeof element.score;
  if (has_key_and_value(kind)) size += varint_size(element.value.size()) + element.value.size();
  return size;
}

void append_inline(std::string& bytes, Kind kind, const Element& element) {
  Writer writer(bytes);
  // As in a tree, -0 becomes 0.
  const double score = element.score == 0 ? 0.0 : element.score;
  if (kind == Kind::kSortedSet) writer.u64(std::bit_cast<uint64_t>(score));
  const std::string_view first = first_string(kind, element);
  writer.varint(2 * first.size());
  writer.raw(first);
  if (has_key_and_value(kind)) writer.bytes(element.value);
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
