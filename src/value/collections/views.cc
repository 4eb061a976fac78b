#include "value/collections/views.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <type_traits>

#include "base/check.h"
#include "tree/lookup.h"
#include "tree/node.h"
#include "tree/version.h"
#include "value/cell.h"
#include "value/collections/inline_collection.h"
#include "value/collections/packed_set.h"
#include "value/collections/tree_element.h"
#include "value/collections/view_walk.h"
#include "value/decimal.h"
#include "value/kind.h"
#include "value/strings/paged_string.h"
#include "value/strings/string_copies.h"

namespace ram::value {

static_assert(std::is_trivially_copyable_v<tree::Version>);

View Views::of(Kind kind, const tree::Version& tree, Revision revision, bool has_ttl) {
  View view = of(kind, std::string_view(), revision, has_ttl);
  static_assert(sizeof tree <= sizeof view.tree_);
  std::memcpy(view.tree_.data(), &tree, sizeof tree);
  view.is_tree_ = true;
  return view;
}

View Views::of(const Cell& cell) {
  if (!cell.exists()) return {};
  const bool has_ttl = cell.end().has_value();
  return cell.is_tree() ? of(cell.kind(), cell.tree(), cell.revision(), has_ttl)
                        : of(cell.kind(), cell.value(), cell.revision(), has_ttl);
}

std::optional<View> Views::of_capture(int64_t type, std::string_view value) {
  const Kind kind = kind_of(static_cast<uint8_t>(type));
  if ((type & kApart) == 0) return of(kind, value);
  tree::Version tree;
  if (value.size() != sizeof tree) return std::nullopt;
  std::memcpy(static_cast<void*>(&tree), value.data(), sizeof tree);
  return of(kind, tree);
}

tree::Version Views::tree_of(const View& view) {
  tree::Version tree;
  std::memcpy(static_cast<void*>(&tree), view.tree_.data(), sizeof tree);
  return tree;
}

namespace {

[[gnu::noinline]] std::string_view copy_of(const View& view, const tree::Version& pages,
                                           StringCopies& copies) {
  std::string& copy = copies.of(pages.root, pages.digest(), pages.bytes());
  if (copy.empty()) view.append_to(copy);
  return copy;
}

// The members of a packed set as text. Each has its own place in the set's copy, and is written
// when it is read. Without copies, they all share one place.
class PackedMembers {
 public:
  PackedMembers(std::string_view bytes, StringCopies* copies) : set_(bytes) {
    if (copies == nullptr) return;
    longest_ = std::max(Decimal(set_[0]).text().size(), Decimal(set_[size() - 1]).text().size());
    const size_t copy_bytes = longest_ * size();
    copy_ = &copies->of(bytes.data(), tree::hash_of_strings(bytes, {}), copy_bytes);
    copy_->resize(copy_bytes);
  }

  size_t size() const { return set_.size(); }
  Element at(size_t rank) {
    char* const to = copy_ == nullptr ? shared_.data() : copy_->data() + rank * longest_;
    return {.key = {to, std::to_chars(to, to + longest_, set_[rank]).ptr}};
  }

 private:
  const PackedSet set_;
  std::array<char, 20> shared_{};
  size_t longest_ = shared_.size();
  std::string* copy_ = nullptr;
};

[[gnu::noinline]] Element packed_member(std::string_view bytes, uint64_t rank,
                                        StringCopies* copies) {
  RAM_CHECK(copies != nullptr);
  return PackedMembers(bytes, copies).at(rank);
}

[[gnu::noinline]] std::optional<Element> find_packed(std::string_view bytes, std::string_view key,
                                                     StringCopies* copies) {
  const std::optional<uint64_t> rank = PackedSet(bytes).rank_of(key);
  if (!rank) return std::nullopt;
  return copies == nullptr ? Element{.key = key} : packed_member(bytes, *rank, copies);
}

// A walk asks for its second leaf only when it has read the first. So a record of a few leaves
// would wait for memory twice.
void prefetch_few_leaves(const tree::Node& root) {
  constexpr size_t kLeavesMax = 4;
  if (root.level != 1 || root.slots > kLeavesMax) return;
  for (size_t i = 0; i < root.slots; ++i) tree::prefetch(root.inner().children()[i]);
}

template <class IsBelow>
uint64_t count_inline(InlineReader reader, IsBelow is_below) {
  uint64_t count = 0;
  while (reader.more() && is_below(reader.next())) ++count;
  return count;
}

}  // namespace
}  // namespace ram::value

namespace ram {

using value::InlineReader;
using value::Views;

std::string_view kind_name(Kind kind) {
  switch (kind) {
    case Kind::kString:
      return "string";
    case Kind::kHash:
      return "hash";
    case Kind::kSet:
      return "set";
    case Kind::kSortedSet:
      return "sorted set";
    case Kind::kList:
      return "list";
    case Kind::kKeyOrder:
      return "key order";
    case Kind::kStream:
      return "stream";
  }
  return "unknown";
}

uint64_t View::bytes() const {
  return is_tree_ ? Views::tree_of(*this).bytes() : stored_.size();
}

uint64_t View::memory_bytes() const {
  return is_tree_ ? Views::tree_of(*this).memory_bytes() : stored_.size();
}

std::string_view View::string() const {
  RAM_CHECK(kind_ == Kind::kString);
  if (!is_tree_) [[likely]]
    return stored_;
  RAM_CHECK(copies_ != nullptr);
  return value::copy_of(*this, Views::tree_of(*this), *copies_);
}

std::string_view View::piece(uint64_t offset) const {
  RAM_CHECK(kind_ == Kind::kString);
  if (offset >= bytes()) return {};
  if (!is_tree_) return stored_.substr(offset);
  const tree::Element page = Views::tree_of(*this).at(offset / value::kPageBytes);
  return page.value.substr(offset % value::kPageBytes);
}

void View::append_to(std::string& out, uint64_t offset, uint64_t count) const {
  if (offset >= bytes()) return;
  const uint64_t end = offset + std::min(count, bytes() - offset);
  out.reserve(out.size() + (end - offset));
  while (offset < end) {
    const std::string_view part = piece(offset).substr(0, end - offset);
    out += part;
    offset += part.size();
  }
}

uint64_t View::size() const {
  RAM_CHECK(!exists_ || kind_ != Kind::kString);
  return is_tree_ ? Views::tree_of(*this).count() : value::inline_count(stored_);
}

[[gnu::flatten]] Element View::at(uint64_t rank) const {
  RAM_CHECK(rank < size());
  if (is_tree_) return value::element_of(kind_, Views::tree_of(*this).at(rank));
  if (value::is_packed(stored_)) return value::packed_member(stored_, rank, copies_);
  InlineReader reader(kind_, stored_);
  reader.skip(rank);
  return reader.next();
}

std::optional<Element> View::find(std::string_view key) const {
  RAM_CHECK(!exists_ || (kind_ != Kind::kString && kind_ != Kind::kList));
  if (is_tree_) {
    const tree::Lookup lookup(Views::tree_of(*this), key);
    if (!lookup.found()) return std::nullopt;
    return value::element_of(kind_, *lookup.found());
  }
  if (value::is_packed(stored_)) return value::find_packed(stored_, key, copies_);
  const value::InlineRange found = value::find_inline(kind_, stored_, key);
  if (found.bytes() == 0) return std::nullopt;
  return value::inline_element(kind_, stored_, found.begin);
}

std::optional<uint64_t> View::rank_of(std::string_view key) const {
  RAM_CHECK(!exists_ || (kind_ != Kind::kString && kind_ != Kind::kList));
  if (is_tree_) {
    const tree::Version tree = Views::tree_of(*this);
    const std::optional<tree::Element> found = tree.find(key);
    return found ? std::optional(tree.rank(found->bound())) : std::nullopt;
  }
  if (value::is_packed(stored_)) return value::PackedSet(stored_).rank_of(key);
  const uint64_t rank =
      value::count_inline({kind_, stored_}, [key](const Element& one) { return one.key != key; });
  return rank < size() ? std::optional(rank) : std::nullopt;
}

uint64_t View::count_below(double score, bool or_equal) const {
  RAM_CHECK(!exists_ || kind_ == Kind::kSortedSet);
  if (is_tree_) {
    return Views::tree_of(*this).rank({.prefix = tree::score_prefix(score) + (or_equal ? 1 : 0)});
  }
  return value::count_inline({kind_, stored_}, [=](const Element& one) {
    return or_equal ? one.score <= score : one.score < score;
  });
}

uint64_t View::count_below(std::string_view key, bool or_equal) const {
  const auto is_below = [=](const Element& one) {
    return or_equal ? one.key <= key : one.key < key;
  };
  const uint64_t count = size();
  if (!is_tree_ || count == 0) return value::count_inline({kind_, stored_}, is_below);
  const tree::Version tree = Views::tree_of(*this);
  if (tree.order == tree::Order::kBytes) {
    tree::Path path;
    const bool is_found = tree::descend(*tree.root, tree::Bound{.key = key}, path);
    return tree::position_of(path) + (or_equal && is_found ? 1 : 0);
  }
  // If the scores differ, the members need not ascend. Those of the lowest score are searched
  // then, so that the result never depends on the tree's shape.
  const uint64_t rank = tree.rank({.prefix = tree.at(0).prefix, .key = key});
  return rank + (or_equal && rank < count && at(rank).key == key ? 1 : 0);
}

void View::visit(uint64_t first, Direction direction, void* each, Call with) const {
  if (first >= size()) return;
  if (value::is_packed(stored_)) {
    value::PackedMembers members(stored_, copies_);
    // Below 0, the rank wraps around.
    while (first < members.size() && with(each, members.at(first))) {
      direction == Direction::kForward ? ++first : --first;
    }
    return;
  }
  if (direction == Direction::kForward) {
    if (is_tree_ && kind_ == Kind::kHash) value::prefetch_few_leaves(*Views::tree_of(*this).root);
    return value::walk_forward(*this, first, [=](const Element& one) { return with(each, one); });
  }
  if (is_tree_) {
    tree::Cursor cursor = Views::tree_of(*this).cursor_at(first);
    while (cursor.valid() && with(each, value::element_of(kind_, cursor.element()))) {
      cursor.previous();
    }
    return;
  }
  InlineReader reader(kind_, stored_);
  std::array<uint16_t, value::kInlineCollectionBytesMax> offsets;
  RAM_CHECK(first < offsets.size());
  for (uint64_t rank = 0; rank <= first; ++rank, reader.next()) {
    offsets[rank] = static_cast<uint16_t>(reader.offset());
  }
  while (with(each, value::inline_element(kind_, stored_, offsets[first])) && first > 0) --first;
}

// A cursor is the hash of the next element. All elements with one hash belong to one call.
uint64_t View::scan(uint64_t cursor, uint64_t count, void* each, Call with) const {
  if (!is_tree_) {
    visit(0, Direction::kForward, each, with);
    return 0;
  }
  const tree::Version tree = Views::tree_of(*this);
  const bool is_indexed = kind_ == Kind::kSortedSet;
  RAM_CHECK(is_indexed || tree.order == tree::Order::kHashed);
  uint64_t seen = 0;
  uint64_t last = 0;
  for (tree::Cursor at = (is_indexed ? tree.member_index() : tree).cursor_from({.prefix = cursor});
       at.valid(); at.next(), ++seen) {
    const tree::Element element = at.element();
    if (seen >= std::max<uint64_t>(count, 1) && element.prefix != last) return element.prefix;
    last = element.prefix;
    const std::optional<tree::Element> found = is_indexed ? tree.member_of(element) : element;
    if (found) with(each, value::element_of(kind_, *found));
  }
  return 0;
}

}  // namespace ram
