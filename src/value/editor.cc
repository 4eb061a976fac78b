#include "value/editor.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>
#include <vector>

#include "base/check.h"
#include "tree/draft.h"
#include "tree/lookup.h"
#include "value/inline_collection.h"
#include "value/kind.h"
#include "value/tree_element.h"
#include "value/views.h"

namespace ram::value {
namespace {

// The offset at which `element` belongs in a collection that is ordered by score or by key.
size_t sorted_offset(InlineReader reader, const Element& element) {
  size_t offset = reader.offset();
  while (reader.more() && !is_before(element, reader.next())) offset = reader.offset();
  return offset;
}

// The offsets of `count` elements from the rank `first` on.
InlineSpot inline_range(Kind kind, std::string_view stored, uint64_t first, uint64_t count) {
  InlineReader reader(kind, stored);
  if (first == reader.count()) {
    const size_t end = std::max(stored.size(), kInlineHeadBytes);
    return {end, end, {}};
  }
  reader.skip(first);
  const size_t begin = reader.offset();
  reader.skip(count);
  return {begin, reader.offset(), {}};
}

std::vector<tree::Element> in_tree_order(Kind kind, std::string_view stored) {
  InlineReader reader(kind, stored);
  std::vector<tree::Element> elements;
  elements.reserve(reader.count());
  const bool is_hashed = order_of(kind) == tree::Order::kHashed;
  while (reader.more()) {
    const Element element = reader.next();
    uint64_t prefix = is_hashed ? tree::hash_prefix(element.key) : 0;
    if (kind == Kind::kSortedSet) prefix = tree::score_prefix(element.score);
    elements.push_back({.prefix = prefix, .key = element.key, .value = element.value});
  }
  if (is_hashed) std::ranges::sort(elements, {}, &tree::Element::bound);
  return elements;
}

void put_in_tree(tree::Draft& draft, Kind kind, const tree::Lookup& key, const Element& element) {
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

Editor::~Editor() {
  if (cell_.exists() && size() == 0) cell_.erase();
}

View Editor::view() const {
  return Views::of(cell_);
}

uint64_t Editor::size() const {
  return cell_.is_tree() ? cell_.tree().count() : InlineReader(kind_, stored()).count();
}

void Editor::touch() {
  if (cell_.exists()) cell_.touch();
}

Editor::Put Editor::put(const Element& element) {
  RAM_CHECK(kind_ != Kind::kList);
  if (!cell_.is_tree()) return put_inline(element);
  const tree::Lookup key(cell_.tree(), element.key);
  const std::optional<tree::Element>& old = key.found();
  if (old && has_same_content(kind_, element_of(kind_, *old), element)) return Put::kUnchanged;
  put_in_tree(draft(), kind_, key, element);
  return old ? Put::kChanged : Put::kAdded;
}

Editor::Put Editor::put_inline(const Element& element) {
  const std::optional<InlineSpot> old = find_inline(kind_, stored(), element.key);
  if (old && has_same_content(kind_, old->element, element)) return Put::kUnchanged;
  if (!stays_inline(old ? old->end - old->begin : 0, element)) {
    tree::Draft& converted = draft();
    put_in_tree(converted, kind_, tree::Lookup(converted.version(), element.key), element);
  } else if (old && kind_ != Kind::kSortedSet) {
    splice(old->begin, old->end, 1, &element);
  } else {
    if (old) splice(old->begin, old->end, 1, nullptr);
    const size_t at = order_of(kind_) == tree::Order::kHashed
                          ? std::max(stored().size(), kInlineHeadBytes)
                          : sorted_offset({kind_, stored()}, element);
    splice(at, at, 0, &element);
  }
  return old ? Put::kChanged : Put::kAdded;
}

bool Editor::erase(std::string_view key) {
  RAM_CHECK(kind_ != Kind::kList);
  if (cell_.is_tree()) {
    const tree::Lookup lookup(cell_.tree(), key);
    return lookup.found() && draft().erase(lookup);
  }
  const std::optional<InlineSpot> old = find_inline(kind_, stored(), key);
  if (old) splice(old->begin, old->end, 1, nullptr);
  return old.has_value();
}

void Editor::insert_at(uint64_t rank, std::string_view value) {
  RAM_CHECK(kind_ == Kind::kList);
  RAM_CHECK(rank <= size());
  const Element element{.value = value};
  if (!stays_inline(0, element)) return draft().insert(rank, value);
  const size_t at = inline_range(kind_, stored(), rank, 0).begin;
  splice(at, at, 0, &element);
}

void Editor::replace_at(uint64_t rank, std::string_view value) {
  RAM_CHECK(kind_ == Kind::kList);
  RAM_CHECK(rank < size());
  if (!cell_.is_tree()) {
    const Element element{.value = value};
    const InlineSpot old = inline_range(kind_, stored(), rank, 1);
    if (stays_inline(old.end - old.begin, element)) return splice(old.begin, old.end, 1, &element);
  }
  draft().replace(rank, value);
}

void Editor::erase_range(uint64_t first, uint64_t count) {
  RAM_CHECK(first <= size() && count <= size() - first);
  if (count == 0) return;
  if (cell_.is_tree()) return draft().cut(first, first + count);
  const InlineSpot range = inline_range(kind_, stored(), first, count);
  splice(range.begin, range.end, count, nullptr);
}

bool Editor::stays_inline(size_t erased_bytes, const Element& added) const {
  if (cell_.is_tree()) return false;
  const size_t kept = std::max(stored().size(), kInlineHeadBytes) - erased_bytes;
  return kept + inline_size(kind_, added) <= kInlineCollectionBytesMax;
}

void Editor::splice(size_t begin, size_t end, uint64_t erased, const Element* added) {
  const auto count = static_cast<uint16_t>(size() - erased + (added != nullptr ? 1 : 0));
  if (text_ == nullptr) {
    // Saved copies of the cell keep the old bytes. Those of an earlier edit are recycled, so only
    // the first copy takes memory.
    if (!cell_.has_text()) work_.spend(stored().size());
    text_ = &work_.new_text();
    cell_.exists() ? text_->assign(stored()) : text_->assign(kInlineHeadBytes, '\0');
  }
  if (added == nullptr) {
    text_->erase(begin, end - begin);
  } else {
    std::array<char, kInlineCollectionBytesMax> bytes;
    const size_t size = inline_size(kind_, *added);
    RAM_CHECK(size <= bytes.size());
    write_inline(bytes.data(), kind_, *added);
    text_->replace(begin, end - begin, bytes.data(), size);
  }
  std::memcpy(text_->data(), &count, sizeof count);
  cell_.change(kind_, *text_, work_);
}

tree::Draft& Editor::draft() {
  tree::Draft* draft = cell_.is_tree() ? cell_.draft() : nullptr;
  if (draft == nullptr && cell_.is_tree()) draft = &work_.drafts().open(cell_.tree());
  if (draft == nullptr) {
    draft = &work_.drafts().create(order_of(kind_));
    const bool is_appended = draft->append(in_tree_order(kind_, stored()));
    RAM_CHECK(is_appended);
    if (!cell_.has_text()) work_.spend(stored().size());
  }
  cell_.change(kind_, *draft, work_);
  return *draft;
}

}  // namespace ram::value
