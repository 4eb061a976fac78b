#include "value/collections/editor.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <cstring>
#include <optional>
#include <vector>

#include "base/check.h"
#include "tree/draft.h"
#include "tree/lookup.h"
#include "tree/node.h"
#include "value/arguments.h"
#include "value/collections/hash_fields.h"
#include "value/collections/inline_collection.h"
#include "value/collections/packed_set.h"
#include "value/collections/set.h"
#include "value/collections/tree_element.h"
#include "value/collections/views.h"
#include "value/decimal.h"
#include "value/kind.h"

namespace ram::value {
namespace {

// The offset of the first member of a sorted set that is long, or not below `score`.
size_t skip_lower_scores(std::string_view stored, double score) {
  size_t offset = kInlineHeadBytes;
  while (offset + sizeof score < stored.size()) {
    const auto twice_length = static_cast<uint8_t>(stored[offset + sizeof score]);
    if (twice_length >= 0x80 || tree::load<double>(stored.data() + offset) >= score) break;
    offset += sizeof score + 1 + twice_length / 2;
  }
  return offset;
}

// Where `element` is added.
size_t offset_for(Kind kind, std::string_view stored, const Element& element) {
  if (order_of(kind) == tree::Order::kHashed) return stored.size();
  size_t offset =
      kind == Kind::kSortedSet ? skip_lower_scores(stored, element.score) : kInlineHeadBytes;
  InlineReader reader(kind, stored, offset);
  while (reader.more() && !is_before(element, reader.next())) offset = reader.offset();
  return offset;
}

// The offsets of `count` elements from the rank `first` on.
InlineRange inline_range(Kind kind, std::string_view stored, uint64_t first, uint64_t count) {
  if (first == inline_count(stored)) return {stored.size(), stored.size()};
  InlineReader reader(kind, stored);
  reader.skip(first);
  const size_t begin = reader.offset();
  if (first + count == inline_count(stored)) return {begin, stored.size()};
  reader.skip(count);
  return {begin, reader.offset()};
}

bool stays_inline(Kind kind, std::string_view stored, InlineRange erased, const Element& added) {
  return stored.size() - erased.bytes() + inline_size(kind, added) <= kInlineCollectionBytesMax;
}

bool has_room_for_scored(std::string_view stored, const Element& member) {
  return inline_count(stored) < kInlineSortedSetMembersMax &&
         stored.size() + inline_size(Kind::kSortedSet, member) <= kInlineSortedSetBytesMax;
}

[[gnu::noinline]] void lengthen(std::string& text, size_t size) {
  text.resize(size);
}

std::vector<tree::Element> in_tree_order(Kind kind, std::string_view stored, Work& work) {
  InlineReader reader(kind, stored);
  std::vector<tree::Element> elements;
  elements.reserve(inline_count(stored));
  const bool is_hashed = order_of(kind) == tree::Order::kHashed;
  while (reader.more()) {
    const Element element = reader.next();
    uint64_t prefix = is_hashed ? tree::hash_prefix(element.key) : 0;
    if (kind == Kind::kSortedSet) prefix = tree::score_prefix(element.score);
    elements.push_back({.prefix = prefix, .key = element.key, .value = element.value});
  }
  if (may_have_field_ttls(stored)) {
    auto element = elements.begin();
    for_each_field(Views::of(kind, stored), 0, [&](const HashField& field) {
      if (field.end) element->value = work.new_text() = with_deadline(*field.end, field.value);
      element++->flag = field.end.has_value();
      return true;
    });
  }
  if (is_hashed) std::ranges::sort(elements, {}, &tree::Element::bound);
  return elements;
}

void put_in_draft(tree::Draft& draft, Kind kind, const tree::Lookup& key, const Element& element) {
  if (kind == Kind::kSortedSet) {
    draft.set_score(key, element.score);
  } else {
    draft.put(key, has_key_and_value(kind) ? element.value : std::string_view());
  }
}

bool has_same_content(Kind kind, const Element& a, const Element& b) {
  if (kind == Kind::kSortedSet) return a.score == b.score;
  return !has_key_and_value(kind) || a.value == b.value;
}

}  // namespace

View Editor::view() const {
  return Views::of(cell_);
}

uint64_t Editor::tree_size() const {
  return cell_.tree().count();
}

[[gnu::always_inline]] inline const tree::Lookup& Editor::look_up(std::string_view key) {
  const bool is_known =
      found_key_ && found_key_->data() == key.data() && found_key_->size() == key.size();
  found_key_.reset();
  return is_known && lookup_ ? *lookup_ : lookup_.emplace(cell_.tree(), key);
}

std::optional<Element> Editor::find(std::string_view key) {
  if (!cell_.is_tree()) return view().find(key);
  const std::optional<tree::Element>& found = look_up(key).found();
  found_key_ = key;
  return found ? std::optional(element_of(kind_, *found)) : std::nullopt;
}

std::optional<HashField> Editor::find_field(std::string_view name) {
  if (!cell_.is_tree()) return value::find_field(view(), name);
  const std::optional<tree::Element>& found = look_up(name).found();
  found_key_ = name;
  return found ? std::optional(hash_field_of(*found)) : std::nullopt;
}

// The common edits are flattened for tests/cost, and what only trees need is marked noinline.
[[gnu::flatten]] Editor::Put Editor::put(const Element& element) {
  RAM_CHECK(kind_ != Kind::kList);
  if (cell_.is_tree()) return put_in_tree(element);
  if (kind_ == Kind::kHash) return put_inline(Kind::kHash, element);
  if (kind_ == Kind::kSortedSet) return put_inline(Kind::kSortedSet, element);
  if (kind_ == Kind::kSet) {
    if (const std::optional<Put> done = put_packed(element.key)) return *done;
  }
  return put_inline(kind_, element);
}

[[gnu::noinline, gnu::flatten]] bool Editor::create_inline(const Operation& operation) {
  std::array<char, kInlineCollectionBytesMax> bytes;
  if (cell_.exists() || operation.count == 0 || operation.value.size() > bytes.size()) return false;
  size_t size = kInlineHeadBytes;
  uint16_t count = 0;
  std::bitset<256> seen;  // by the length and the last byte of a field
  for (ArgumentReader in(operation); in.more(); ++count) {
    const Element element{.key = kind_ == Kind::kHash ? in.next() : "", .value = in.next()};
    if (kind_ == Kind::kHash) {
      const std::string_view key = element.key;
      const size_t bit =
          key.empty() ? 0 : (37 * key.size() + static_cast<uint8_t>(key.back())) % seen.size();
      if (seen[bit] && find_inline(Kind::kHash, {bytes.data(), size}, key).bytes() > 0)
        return false;
      seen[bit] = true;
    }
    const size_t end = size + inline_size(kind_, element);
    if (end > bytes.size()) return false;
    write_inline(bytes.data() + size, kind_, element);
    size = end;
  }
  std::memcpy(bytes.data(), &count, sizeof count);
  text_ = &work_.used_text().assign(bytes.data(), size);
  cell_.change(kind_, *text_, work_);
  return true;
}

void Editor::allow_packing(const Operation& operation) {
  may_pack_ = operation.second != kSetStaysUnpacked;
}

[[gnu::noinline]] std::optional<Editor::Put> Editor::put_packed(std::string_view member) {
  const std::string_view bytes = stored();
  const size_t count = inline_count(bytes);
  const bool packs_now = may_pack_ && count > 0 && count % kPackedMembersStep == 0;
  if (!is_packed(bytes) && !packs_now) return std::nullopt;
  const std::optional<int64_t> number = parse_decimal(member);
  std::optional<std::string> converted;
  if (!is_packed(bytes)) {
    if (number) converted = pack_set(bytes);
    if (!converted) return std::nullopt;
  }
  if (PackedSet(converted ? *converted : bytes).rank_of(member)) return Put::kUnchanged;

  std::string& text = own_text();
  if (converted) text = *converted;
  if (number && count < kPackedMembersMax) {
    insert_packed(text, *number);
  } else {
    text = unpack_set(text);
  }
  cell_.change(kind_, text, work_);
  return is_packed(text) ? std::optional(Put::kAdded) : std::nullopt;
}

[[gnu::noinline]] void Editor::erase_packed_range(uint64_t first, uint64_t count) {
  std::string& text = own_text();
  erase_packed(text, first, count);
  cell_.change(kind_, text, work_);
}

std::string& Editor::own_text() {
  if (text_ == nullptr) {
    if (!cell_.has_text()) work_.spend_on_copy(cell_.value_bytes());
    text_ = &work_.used_text().assign(stored());
  }
  text_->resize(cell_.value_bytes());
  return *text_;
}

Editor::Put Editor::put_inline(Kind kind, const Element& element) {
  std::string_view bytes = stored();
  InlineRange range = find_inline(kind, bytes, element.key);
  const bool is_new = range.bytes() == 0;
  if (!is_new && has_same_content(kind, inline_element(kind, bytes, range.begin), element) &&
      !(kind == Kind::kHash && has_ttl_at(bytes, range.begin))) {
    return Put::kUnchanged;
  }
  const bool fits = kind == Kind::kSortedSet ? !is_new || has_room_for_scored(bytes, element)
                                             : stays_inline(kind, bytes, range, element);
  if (!fits) {
    draft();
    return put_in_tree(element);
  }
  const bool moves = is_new || kind == Kind::kSortedSet;
  if (moves) {
    if (!is_new) bytes = splice(kind, bytes, range, 1, nullptr);
    range.begin = range.end = offset_for(kind, bytes, element);
  }
  splice(kind, bytes, range, moves ? 0 : 1, &element);
  return is_new ? Put::kAdded : Put::kChanged;
}

[[gnu::noinline]] Editor::Put Editor::put_in_tree(const Element& element) {
  const tree::Lookup& key = look_up(element.key);
  const std::optional<tree::Element>& old = key.found();
  if (old && !old->flag && has_same_content(kind_, element_of(kind_, *old), element)) {
    return Put::kUnchanged;
  }
  put_in_draft(draft(), kind_, key, element);
  return old ? Put::kChanged : Put::kAdded;
}

void Editor::put_field(std::string_view name, std::string_view value,
                       const std::optional<End>& end) {
  RAM_CHECK(kind_ == Kind::kHash);
  const Element field{.key = name, .value = value};
  if (!end) {
    put(field);
    return touch();
  }
  if (!cell_.is_tree()) {
    const std::string_view bytes = stored();
    InlineRange old = find_inline(kind_, bytes, name);
    if (old.bytes() == 0) old = {bytes.size(), bytes.size()};
    if (bytes.size() - old.bytes() + inline_size(kind_, field) + sizeof(End) <=
        kInlineCollectionBytesMax) {
      splice(kind_, bytes, old, old.bytes() == 0 ? 0 : 1, &field, &*end);
      return;
    }
    draft();
  }
  const tree::Lookup& key = look_up(name);
  draft().put(key, with_deadline(*end, value), /*flag=*/true);
}

bool Editor::erase(std::string_view key) {
  RAM_CHECK(kind_ != Kind::kList);
  if (cell_.is_tree()) {
    const tree::Lookup& lookup = look_up(key);
    return lookup.found() && draft().erase(lookup);
  }
  if (is_packed(stored())) {
    const std::optional<uint64_t> rank = PackedSet(stored()).rank_of(key);
    if (rank) erase_packed_range(*rank, 1);
    return rank.has_value();
  }
  const InlineRange old = find_inline(kind_, stored(), key);
  if (old.bytes() == 0) return false;
  splice(kind_, stored(), old, 1, nullptr);
  return true;
}

[[gnu::flatten]] void Editor::insert_at(uint64_t rank, std::string_view value) {
  RAM_CHECK(kind_ == Kind::kList);
  RAM_CHECK(rank <= size());
  const Element element{.value = value};
  if (!cell_.is_tree() && stays_inline(Kind::kList, stored(), {}, element)) {
    splice(Kind::kList, stored(), inline_range(Kind::kList, stored(), rank, 0), 0, &element);
  } else {
    draft().insert(rank, value);
  }
}

void Editor::replace_at(uint64_t rank, std::string_view value) {
  RAM_CHECK(kind_ == Kind::kList);
  RAM_CHECK(rank < size());
  if (!cell_.is_tree()) {
    const Element element{.value = value};
    const InlineRange old = inline_range(kind_, stored(), rank, 1);
    if (stays_inline(kind_, stored(), old, element)) {
      splice(kind_, stored(), old, 1, &element);
      return;
    }
  }
  draft().replace(rank, value);
}

void Editor::erase_ranges(std::span<const tree::Positions> ranges) {
  RAM_CHECK(kind_ == Kind::kList);
  if (ranges.empty()) return;
  if (cell_.is_tree()) return draft().cut(ranges);
  std::vector<InlineRange> erased;
  InlineReader reader(kind_, stored());
  uint64_t position = 0;
  for (const tree::Positions& range : ranges) {
    reader.skip(range.first - position);
    const size_t begin = reader.offset();
    reader.skip(range.last - range.first);
    erased.push_back({begin, reader.offset()});
    position = range.last;
  }
  for (size_t i = ranges.size(); i-- > 0;) {
    splice(kind_, stored(), erased[i], ranges[i].last - ranges[i].first, nullptr);
  }
}

[[gnu::flatten]] void Editor::erase_range(uint64_t first, uint64_t count) {
  RAM_CHECK(first <= size() && count <= size() - first);
  if (count == 0) return;
  if (cell_.is_tree()) return draft().cut(first, first + count);
  if (is_packed(stored())) return erase_packed_range(first, count);
  splice(kind_, stored(), inline_range(kind_, stored(), first, count), count, nullptr);
}

size_t Editor::append(std::span<const tree::Element> elements) {
  return draft().append_some(elements);
}

std::string_view Editor::splice(Kind kind, std::string_view old, InlineRange range, uint64_t erased,
                                const Element* added, const End* end) {
  RAM_CHECK(range.end <= old.size());
  auto head = static_cast<uint16_t>(inline_head(old) - erased + (added != nullptr ? 1 : 0));
  size_t added_end = range.begin + (added != nullptr ? inline_size(kind, *added) : 0);
  if (end != nullptr) {
    head |= kInlineHasTtls;
    added_end += sizeof(End);
  }
  const size_t after = old.size() - range.end;
  const bool is_copied = text_ != nullptr;
  if (!is_copied) {
    // Saved copies of the cell keep the old bytes. Those of an earlier edit are recycled, so only
    // the first copy takes memory.
    if (!cell_.has_text()) work_.spend_on_copy(cell_.value_bytes());
    text_ = &work_.used_text();
  }
  if (text_->size() < added_end + after) lengthen(*text_, added_end + after);
  char* const to = text_->data();
  const char* const from = is_copied ? to : old.data();
  if (!is_copied && range.begin > kInlineHeadBytes) std::memcpy(to, from, range.begin);
  if (after > 0) std::memmove(to + added_end, from + range.end, after);
  if (added != nullptr) {
    end != nullptr ? write_inline(to + range.begin, *added, *end)
                   : write_inline(to + range.begin, kind, *added);
  }
  std::memcpy(to, &head, sizeof head);
  cell_.change(kind, *text_, added_end + after, work_);
  return {to, added_end + after};
}

[[gnu::noinline]] tree::Draft& Editor::draft() {
  found_key_.reset();
  tree::Draft* draft = cell_.is_tree() ? cell_.draft() : nullptr;
  if (draft == nullptr && cell_.is_tree()) draft = &work_.drafts().open(cell_.tree());
  if (draft == nullptr) {
    draft = &work_.drafts().create(order_of(kind_));
    const bool is_appended = draft->append(in_tree_order(kind_, stored(), work_));
    RAM_CHECK(is_appended);
    if (!cell_.has_text()) work_.spend_on_copy(cell_.value_bytes());
  }
  cell_.change(kind_, *draft, work_);
  return *draft;
}

}  // namespace ram::value
