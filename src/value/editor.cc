#include "value/editor.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <vector>

#include "base/check.h"
#include "tree/draft.h"
#include "value/inline_collection.h"
#include "value/kind.h"
#include "value/views.h"

namespace ram::value {
namespace {

// Where an element of an inline collection is.
struct InlineSpot {
  size_t begin;
  size_t end;
  Element element;
};

template <class Matches>
std::optional<InlineSpot> find_inline(InlineReader reader, Matches matches) {
  while (reader.more()) {
    const size_t begin = reader.offset();
    const Element element = reader.next();
    if (matches(element)) return InlineSpot{begin, reader.offset(), element};
  }
  return std::nullopt;
}

std::optional<InlineSpot> find_key(const InlineReader& reader, std::string_view key) {
  return find_inline(reader, [key](const Element& element) { return element.key == key; });
}

// The offsets of `count` elements from the rank `first` on.
InlineSpot inline_range(InlineReader reader, uint64_t first, uint64_t count) {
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

// Returns whether the key is new.
bool put_in_tree(tree::Draft& draft, Kind kind, const Element& element) {
  if (kind == Kind::kSortedSet) return !draft.set_score(element.key, element.score);
  return draft.put(element.key, has_key_and_value(kind) ? element.value : std::string_view());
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

void Editor::touch() {
  if (cell_.exists()) cell_.touch();
}

Editor::Put Editor::put(const Element& element) {
  RAM_CHECK(kind_ != Kind::kList);
  if (!cell_.is_tree()) return put_inline(element);
  const std::optional<Element> old = view().find(element.key);
  if (old && has_same_content(kind_, *old, element)) return Put::kUnchanged;
  return put_in_tree(draft(), kind_, element) ? Put::kAdded : Put::kChanged;
}

Editor::Put Editor::put_inline(const Element& element) {
  const std::optional<InlineSpot> old = find_key({kind_, stored()}, element.key);
  if (old && has_same_content(kind_, old->element, element)) return Put::kUnchanged;
  if (!stays_inline(old ? old->end - old->begin : 0, element)) {
    put_in_tree(draft(), kind_, element);
  } else if (old && kind_ != Kind::kSortedSet) {
    splice(old->begin, old->end, 1, &element);
  } else {
    if (old) splice(old->begin, old->end, 1, nullptr);
    std::optional<InlineSpot> next;
    if (order_of(kind_) != tree::Order::kHashed) {
      next = find_inline({kind_, stored()},
                         [&element](const Element& other) { return is_before(element, other); });
    }
    const size_t at = next ? next->begin : std::max(stored().size(), kInlineHeadBytes);
    splice(at, at, 0, &element);
  }
  return old ? Put::kChanged : Put::kAdded;
}

bool Editor::erase(std::string_view key) {
  RAM_CHECK(kind_ != Kind::kList);
  if (cell_.is_tree()) return cell_.tree().find(key) && draft().erase(key);
  const std::optional<InlineSpot> old = find_key({kind_, stored()}, key);
  if (old) splice(old->begin, old->end, 1, nullptr);
  return old.has_value();
}

void Editor::insert_at(uint64_t rank, std::string_view value) {
  RAM_CHECK(kind_ == Kind::kList);
  RAM_CHECK(rank <= size());
  const Element element{.value = value};
  if (!stays_inline(0, element)) return draft().insert(rank, value);
  const size_t at = inline_range({kind_, stored()}, rank, 0).begin;
  splice(at, at, 0, &element);
}

void Editor::replace_at(uint64_t rank, std::string_view value) {
  RAM_CHECK(kind_ == Kind::kList);
  RAM_CHECK(rank < size());
  if (!cell_.is_tree()) {
    const Element element{.value = value};
    const InlineSpot old = inline_range({kind_, stored()}, rank, 1);
    if (stays_inline(old.end - old.begin, element)) return splice(old.begin, old.end, 1, &element);
  }
  draft().replace(rank, value);
}

void Editor::erase_range(uint64_t first, uint64_t count) {
  RAM_CHECK(first <= size() && count <= size() - first);
  if (count == 0) return;
  if (cell_.is_tree()) return draft().cut(first, first + count);
  const InlineSpot range = inline_range({kind_, stored()}, first, count);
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
  text_->erase(begin, end - begin);
  if (added != nullptr) {
    const auto size = std::ssize(*text_);
    append_inline(*text_, kind_, *added);
    std::rotate(text_->begin() + static_cast<ptrdiff_t>(begin), text_->begin() + size,
                text_->end());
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
