#include "value/collections/inline_collection.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <vector>

#include "base/copy_bytes.h"
#include "base/floating_point.h"
#include "value/collections/packed_set.h"
#include "value/kind.h"

namespace ram::value {
namespace {

constexpr size_t varint_size(uint64_t number) {
  return number < 0x80 ? 1 : 2;
}

std::string_view first_string(Kind kind, const Element& element) {
  return kind == Kind::kList ? element.value : element.key;
}

// A varint of `head`, and `text`.
char* write_string(char* to, uint64_t head, std::string_view text) {
  if (head >= 0x80) {
    *to++ = static_cast<char>(head | 0x80U);
    head >>= 7U;
  }
  *to++ = static_cast<char>(head);
  return copy_bytes(to, text);
}

// The keys of one collection often have the same length and beginning, and seldom the same end.
[[gnu::always_inline]] inline bool has_same_end(std::string_view a, std::string_view b) {
  constexpr size_t kEndBytes = 8;
  const size_t size = b.size();
  if (a.size() != size) return false;
  if (size < kEndBytes) return size == 0 || a[size - 1] == b.back();
  return std::memcmp(a.data() + size - kEndBytes, b.data() + size - kEndBytes, kEndBytes) == 0;
}

// For one kind, so that its loop does not ask for the kind.
template <Kind kKind>
[[gnu::noinline]] InlineRange find_inline_in(std::string_view bytes, std::string_view key) {
  for (InlineReader reader(kKind, bytes); reader.more();) {
    const size_t begin = reader.offset();
    const std::string_view found = reader.next().key;
    if (has_same_end(found, key) && found == key) [[unlikely]] {
      return {begin, reader.offset()};
    }
  }
  return {};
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
    const double score = without_negative_zero(element.score);
    std::memcpy(to, &score, sizeof score);
    to += sizeof score;
  }
  const std::string_view first = first_string(kind, element);
  to = write_string(to, 2 * first.size(), first);
  if (has_key_and_value(kind)) write_string(to, element.value.size(), element.value);
}

void write_inline(char* to, const Element& field, const End& end) {
  to =
      write_string(to, 2 * field.key.size() + 1, {reinterpret_cast<const char*>(&end), sizeof end});
  write_string(copy_bytes(to, field.key), field.value.size(), field.value);
}

InlineRange find_inline(Kind kind, std::string_view bytes, std::string_view key) {
  if (has_key_and_value(kind)) return find_inline_in<Kind::kHash>(bytes, key);
  if (kind == Kind::kSortedSet) return find_inline_in<Kind::kSortedSet>(bytes, key);
  return find_inline_in<Kind::kSet>(bytes, key);
}

bool is_valid_inline(uint8_t type, std::string_view value) {
  if (type >= kKinds) return false;
  const Kind kind = kind_of(type);
  if (kind == Kind::kString) return true;
  if (is_packed(value)) return kind == Kind::kSet && is_valid_packed(value);
  const bool may_be_larger =
      kind == Kind::kSortedSet && inline_count(value) <= kInlineSortedSetMembersMax;
  if (value.size() > (may_be_larger ? kInlineSortedSetBytesMax : kInlineCollectionBytesMax)) {
    return false;
  }
  if (kind != Kind::kHash && may_have_field_ttls(value)) return false;
  const bool is_plain_hash = kind == Kind::kHash && !may_have_field_ttls(value);
  const tree::Order order = order_of(kind);
  const bool is_sorted = order == tree::Order::kScored || order == tree::Order::kBytes;
  std::vector<std::string_view> keys;
  InlineReader reader(kind, value);
  for (Element last; reader.more();) {
    if (is_plain_hash && has_ttl_at(value, reader.offset())) return false;
    const Element element = reader.next();
    if (std::isnan(element.score)) return false;
    if (is_sorted && !keys.empty() && !is_before(last, element)) return false;
    keys.push_back(element.key);
    last = element;
  }
  if (!reader.ok() || keys.empty() || keys.size() != inline_count(value)) return false;
  if (kind == Kind::kList) return true;
  std::ranges::sort(keys);
  return std::ranges::adjacent_find(keys) == keys.end();
}

}  // namespace ram::value
