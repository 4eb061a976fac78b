// Editor: how an operation reads and changes the collection in its cell.
//
// It hides whether the collection is inline or a tree, and converts it when it outgrows
// its inline form. An absent key is an empty collection. If the operation leaves the
// collection empty, the key is erased. An operation that fails is undone by its caller, so it may
// fail after it has edited.
//
//   Outcome erase_fields(Editor& hash, const Operation& operation, AnswerWriter& answers) {
//     int64_t erased = 0;
//     for (ArgumentReader in(operation); in.more();) erased += hash.erase(in.next()) ? 1 : 0;
//     answers.number(erased);
//     return Outcome::kApplied;
//   }
//   ... .run = edit<Kind::kHash, erase_fields> ...
//
// Deterministic; not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "ram/view.h"
#include "tree/element.h"
#include "tree/lookup.h"
#include "value/answer.h"
#include "value/cell.h"
#include "value/collections/hash_fields.h"
#include "value/collections/inline_collection.h"
#include "value/operation.h"

namespace ram::value {

// What an element that is added or removed on its own counts towards kTransactionParts.
constexpr uint8_t parts_of_element(Kind kind) {
  if (kind == Kind::kList) return 1;
  return kind == Kind::kSortedSet ? 6 : 2;
}

class Editor {
 public:
  // Requires: the cell is absent or holds `kind`.
  Editor(Cell& cell, Work& work, Kind kind) : cell_(cell), work_(work), kind_(kind) {}
  Editor(const Editor&) = delete;
  Editor& operator=(const Editor&) = delete;
  ~Editor() {
    if (cell_.exists() && size() == 0) cell_.erase();
  }

  Work& work() { return work_; }
  // The view and its elements are valid until the next edit. So copy an element before you give it
  // to an edit of the same collection.
  View view() const;
  [[gnu::always_inline]] uint64_t size() const {
    return cell_.is_tree() ? tree_size() : inline_count(stored());
  }

  // ---- every kind but lists ----

  // As view().find(). If the next edit is of this key, it need not search again. Requires: `key`
  // stays alive and unchanged as long as this editor, and does not lie in the collection.
  std::optional<Element> find(std::string_view key);

  enum class Put : uint8_t { kAdded, kChanged, kUnchanged };
  // Adds the element, or replaces the one with its key. Requires: its score is not NaN.
  Put put(const Element& element);
  // Returns whether there was an element with this key.
  bool erase(std::string_view key);

  // ---- sets ----

  // Lets put() pack a set of integers, unless `operation` has kSetStaysUnpacked.
  void allow_packing(const Operation& operation);

  // ---- hashes ----

  // Like find(), with the TTL.
  std::optional<HashField> find_field(std::string_view name);
  // Like put(), which removes a field's TTL, but gives it the deadline `end`. The key counts as
  // written.
  void put_field(std::string_view name, std::string_view value, const std::optional<End>& end);

  // ---- lists ----

  // Requires: rank <= size().
  void insert_at(uint64_t rank, std::string_view value);
  // Requires: rank < size().
  void replace_at(uint64_t rank, std::string_view value);
  // Erases all `ranges` in one pass. Requires: they exist, ascend without overlap, and none is
  // empty.
  void erase_ranges(std::span<const tree::Positions> ranges);

  // ---- every kind ----

  bool is_tree() const { return cell_.is_tree(); }
  // As tree::Draft::append_some(). Requires: is_tree(), and this operation has changed the key.
  size_t append(std::span<const tree::Element> elements);
  // Erases `count` elements from the rank `first` on. O(log n). Requires: they exist.
  void erase_range(uint64_t first, uint64_t count);
  // The key counts as written, though no element has changed. Does nothing if it is absent.
  void touch() {
    if (cell_.exists()) cell_.touch();
  }
  // For a hash or a list: creates it from all arguments at once, as adding them one by one would.
  // Does nothing, and returns false, if the key exists, a field repeats, or it would be a tree.
  bool create_inline(const Operation& operation);

 private:
  // The bytes of an inline collection, or of an empty one if the key is absent.
  [[gnu::always_inline]] std::string_view stored() const {
    return cell_.exists() ? cell_.value() : std::string_view("\0\0", kInlineHeadBytes);
  }
  // These two are given kind_, so that a caller that knows it gets shorter code.
  //
  // Replaces the `erased` elements in `range` of `old`, which is stored(), with `added` if that is
  // not null. `end` is its deadline. Returns the new bytes.
  std::string_view splice(Kind kind, std::string_view old, InlineRange range, uint64_t erased,
                          const Element* added, const End* end = nullptr);
  Put put_inline(Kind kind, const Element& element);
  // Returns nullopt if the set is not packed or had to be unpacked. The caller must then add
  // `member` itself.
  std::optional<Put> put_packed(std::string_view member);
  void erase_packed_range(uint64_t first, uint64_t count);
  // A copy of stored(), to be edited and given to the cell.
  std::string& own_text();
  uint64_t tree_size() const;
  // Searches the tree, unless find() has just done that. Valid until the next call.
  const tree::Lookup& look_up(std::string_view key);
  Put put_in_tree(const Element& element);
  // For an edit: converts an inline collection, and counts the key as written.
  tree::Draft& draft();

  Cell& cell_;
  Work& work_;
  const Kind kind_;
  bool may_pack_ = false;
  std::string* text_ = nullptr;  // begins with the cell's bytes, once this editor has copied them
  std::optional<tree::Lookup> lookup_;
  std::optional<std::string_view> found_key_;  // that of lookup_, from find() until an edit
};

// The `run` function of a row, for an operation on a collection of one kind.
template <Kind kKind, Outcome (*kFunction)(Editor&, const Operation&, AnswerWriter&)>
Outcome edit(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.exists() && cell.kind() != kKind) return Outcome::kWrongKind;
  Editor editor(cell, work, kKind);
  return kFunction(editor, operation, answers);
}

}  // namespace ram::value
