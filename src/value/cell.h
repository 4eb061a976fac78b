// A Cell is the working copy of a key during a transaction. Operations read the key's value from
// it, and write the new value to it. The store itself is not changed.
//
// A cell is a few plain words, and may be copied. A copy stays valid whatever happens to the cell
// afterwards, because a string only grows at its end. The copy of a collection's cell is valid
// again after Work::undo(), until the next Work::save(). Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/cluster_time.h"
#include "base/ids.h"
#include "base/limits.h"
#include "value/answer.h"
#include "value/kind.h"
#include "value/now.h"
#include "value/operation.h"
#include "value/strings/paged_string.h"

namespace ram::tree {
class Allocator;
class Draft;
class Drafts;
struct Version;
}  // namespace ram::tree

namespace ram::value {

class Work;

class Cell {
 public:
  // The key does not exist.
  Cell() = default;
  // The key holds `value`, which lives until the transaction is applied. If `whole` is not null, it
  // shares the same bytes, for callers that need them longer.
  explicit Cell(std::string_view value, Revision revision = Revision(),
                const std::optional<End>& end = std::nullopt, const SharedBytes* whole = nullptr,
                Kind kind = Kind::kString)
      : form_(Form::kBorrowed),
        kind_(kind),
        size_(value.size()),
        borrowed_(value.data()),
        whole_(whole),
        revision_(revision),
        end_(end) {}
  // The key holds `tree`, which lives until the transaction is applied.
  Cell(Kind kind, const tree::Version& tree, Revision revision, const std::optional<End>& end)
      : form_(Form::kTree), kind_(kind), tree_{&tree, nullptr}, revision_(revision), end_(end) {}

  bool exists() const { return form_ != Form::kAbsent; }
  // kString if it does not exist.
  Kind kind() const { return kind_; }
  bool is_collection() const { return kind_ != Kind::kString; }
  bool is_tree() const { return form_ == Form::kTree; }
  // The type byte, as in the store's entry.
  uint8_t type() const { return type_of(kind_, is_tree()); }
  // These require is_tree(). The draft is null until the tree is edited.
  const tree::Version& tree() const { return *tree_.version; }
  tree::Draft* draft() const { return tree_.draft; }
  // The size of value(); 0 for a tree, which a new version of the key does not copy.
  size_t value_bytes() const { return size_; }
  // The string, or the bytes of an inline collection. Empty if it does not exist. Valid until the
  // cell changes. Requires: it is no tree.
  std::string_view value() const {
    switch (form_) {
      case Form::kBorrowed:
        return {borrowed_, size_};
      case Form::kNumber:
        return {number_, size_};
      case Form::kText:
        return {text_->data(), size_};
      case Form::kTree:
        RAM_CHECK(form_ != Form::kTree);
        break;
      case Form::kAbsent:
        break;
    }
    return {};
  }
  // The same bytes in a form that can be kept, or null if keeping them requires a copy.
  const SharedBytes* whole() const {
    const bool is_it = whole_ != nullptr && !is_tree() && whole_->view().data() == value().data();
    return is_it ? whole_ : nullptr;
  }
  const std::optional<End>& end() const { return end_; }
  // The revision that last changed the key; none if the key is absent or this transaction changed
  // it.
  Revision revision() const { return revision_; }
  // Whether any operation has written or erased the key.
  bool is_touched() const { return touches_ != 0; }
  // A counter that changes with each such operation.
  uint32_t touches() const { return touches_; }
  // Resets is_touched() and touches(), so that they describe only later operations.
  void settle() { touches_ = 0; }
  // Why the key was removed, if an operation removed it.
  Gone why_gone() const { return why_gone_; }
  // Whether expired fields were removed from the hash, and nothing else has changed it. It then
  // keeps its owner.
  bool has_only_lost_fields() const { return why_gone_ == Gone::kExpired && exists(); }
  void note_only_lost_fields() { why_gone_ = Gone::kExpired; }
  // The owner that the last write gave the key, or 0 if it has none.
  uint64_t owner() const { return owner_; }

  // These all keep the key's TTL. `value` must live until the transaction is applied.
  void change(std::string_view value) {
    touch();
    form_ = Form::kBorrowed;
    kind_ = Kind::kString;
    size_ = value.size();
    borrowed_ = value.data();
  }
  // Sets the value to the decimal form of `number`.
  void change(int64_t number);
  // Requires: the value is neither a collection nor a paged string.
  void append(std::string_view suffix, Work& work);
  // These set the value to `text` (a buffer of `work`), to its first `size` bytes, or to the tree
  // of `draft`. Call them again after each edit of the buffer or draft.
  void change(Kind kind, std::string& text, Work& work) { change(kind, text, text.size(), work); }
  void change(Kind kind, std::string& text, size_t size, Work& work);
  void change(Kind kind, tree::Draft& draft, Work& work);
  // Takes the value and the TTL of `other`, which must not be used afterwards.
  void take_over(const Cell& other);
  // Marks the key as written.
  void touch() {
    ++touches_;
    why_gone_ = Gone::kErased;
    owner_ = 0;
    revision_ = Revision();
  }
  // Whether value() lies in a text of Work.
  bool has_text() const { return form_ == Form::kText; }

  // Requires: it exists, unless `end` is none.
  void set_end(const std::optional<End>& end) {
    touch();
    end_ = end;
  }
  // Requires: it exists.
  void own(uint64_t owner) {
    touch();
    owner_ = owner;
  }
  // Requires: it exists.
  void erase(Gone why = Gone::kErased) {
    touch();
    form_ = Form::kAbsent;
    kind_ = Kind::kString;
    why_gone_ = why;
    size_ = 0;
    end_.reset();
  }

 private:
  enum class Form : uint8_t { kAbsent, kBorrowed, kNumber, kText, kTree };
  struct Tree {
    const tree::Version* version;  // that of the draft, if there is one
    tree::Draft* draft;
  };

  Form form_ = Form::kAbsent;
  Kind kind_ = Kind::kString;
  Gone why_gone_ = Gone::kErased;
  uint32_t touches_ = 0;
  size_t size_ = 0;
  union {
    const char* borrowed_ = nullptr;
    std::string* text_;  // the value is its first size_ bytes
    char number_[20];
    Tree tree_;
  };
  const SharedBytes* whole_ = nullptr;  // the shared bytes of the initial value
  Revision revision_;
  std::optional<End> end_;
  uint64_t owner_ = 0;
};

// A register that carries an element, or a whole value, from one operation of a command to the
// next. So a move is two operations, each of which names one key. It is empty at the start of a
// step, and before an operation with kEmptiesHand.
class Hand {
 public:
  bool is_empty() const { return !has_element_ && !value_.exists(); }
  void clear() {
    has_element_ = false;
    value_ = Cell();
  }

  // Keeps a copy.
  void put(std::string_view element) {
    clear();
    element_.assign(element);
    has_element_ = true;
    ++fills_;
  }
  // Puts an empty element unless there is one, and returns it for an edit. It counts as a put().
  std::string& edit_element() {
    if (!has_element_) put(std::string_view());
    ++fills_;
    return element_;
  }
  // Valid until the next put(), also after clear().
  std::string_view element() const { return has_element_ ? element_ : std::string_view(); }

  void put(const Cell& value) {
    clear();
    value_ = value;
    ++fills_;
  }
  // Absent if the hand has no whole value.
  const Cell& value() const { return value_; }

  uint64_t fills() const { return fills_; }
  size_t capacity() const { return element_.capacity(); }

 private:
  std::string element_;
  bool has_element_ = false;
  Cell value_;
  uint64_t fills_ = 0;
};

// The context of a transaction's operations: the time, buffers for growing values, and a count of
// the bytes copied. It is reused from transaction to transaction.
class Work {
 public:
  // What an element costs at least, if an operation examines or answers it.
  static constexpr size_t kElementBytes = 128;

  // Trees are edited in the blocks of `allocator`. Null: this is the work of an attempt, whose
  // edits are never committed to a store.
  explicit Work(tree::Allocator* allocator = nullptr);
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;
  ~Work();

  const Now& now() const { return now_; }
  void set_import(bool is_import) { now_.is_import = is_import; }
  // Bytes of values that were copied or lengthened.
  size_t bytes() const { return bytes_; }
  void spend(size_t bytes) { bytes_ += bytes; }
  // Charges for rewriting a key whose value, of `bytes`, is unchanged. A large value is free,
  // because it is not copied.
  void spend_on_key(size_t bytes) { spend_on_copy(bytes < kLargeValueBytes ? bytes : 0); }
  // A value is copied for an edit. If it is too short to be a tree, that is not the caller's
  // choice, and only an eighth counts.
  void spend_on_copy(size_t bytes) {
    const bool is_reduced = bytes > kElementBytes && bytes <= kContiguousBytesMax;
    spend(is_reduced ? std::max(bytes / 8, kElementBytes) : bytes);
  }

  // Returns an empty buffer that lives until reset().
  std::string& new_text();
  // The same, but with arbitrary size and content. That saves initializing bytes that will be
  // overwritten.
  std::string& used_text();
  void reset(const Now& now = {}) {
    now_ = now;
    bytes_ = 0;
    if (texts_used_ > 0) reset_texts();
    finish();
  }

  // ---- for the operations of families ----

  // These return false if the transaction is over its limit. The operation then stops, and fails
  // with kTooLarge.
  //
  // `elements` are examined or answered. `bytes`: what is read of them. Answers count only as
  // far as they exceed this.
  [[nodiscard]] bool examine(uint64_t elements, size_t bytes = 0);
  // Elements are added or removed one by one, other than those that the row counts as arguments.
  [[nodiscard]] bool spend_parts(uint64_t parts);

  Hand& hand();
  // Replaces the keyspace event of the row, for this operation. `event` is a literal.
  void name_event(std::string_view event) { event_ = event; }

  bool on_attempt() const { return allocator_ == nullptr; }
  // On an attempt, `edit` goes into the log in the place of this operation. It must have the same
  // effect on the same key. Its strings live until reset(). Does nothing elsewhere.
  void send_instead(const Operation& edit);

  // ---- for cells and editors ----

  tree::Drafts& drafts();
  // A copy that lives until finish().
  const tree::Version& keep(const tree::Version& tree);
  // No cell has `text` any more, except for saved copies.
  void supersede(std::string& text);
  // The tree that the answer ending at `answer_end` stands for (value/keys/generic.h), if
  // keeps_trees.
  void capture(const Cell& cell, size_t answer_end);

  // ---- for the machine ----

  // Runs an operation of a family.
  Outcome run(Cell& cell, const Operation& operation, AnswerWriter& answers);
  // These describe the last operation that ran. They are empty or null if it did not call
  // name_event() or send_instead().
  std::string_view named_event() const { return event_; }
  const Operation* sent_instead() const;

  // What spend_parts() has counted.
  uint64_t parts() const { return parts_; }
  void set_spent(size_t bytes, uint64_t parts) {
    bytes_ = bytes;
    parts_ = parts;
  }

  // Sets the point to which undo() returns the collections. Both empty the hand.
  void save() {
    if (is_in_use_) save_collections();
  }
  void undo() {
    if (is_in_use_) undo_collections();
  }
  // No copy of a cell will be restored, so what only such copies need is freed.
  void forget_saved() {
    if (is_in_use_) recycle_texts();
  }
  // Copies of cells from before the last save() were restored, and need their texts again.
  void keep_superseded();
  // Discards the drafts that were not committed. Cells of trees are invalid from then on.
  void finish() {
    if (is_in_use_) finish_collections();
    parts_ = 0;
  }
  bool has_edited_trees() const;
  // Whether there is anything in the hand; and a number that grows with each put().
  bool is_hand_empty() const;
  uint64_t hand_fills() const;

  // How often a hash field has got a TTL. It is never reset, and is no part of the state.
  uint64_t field_ttls_set = 0;
  // Hash fields that were erased because they were due, since the caller last reset this.
  uint64_t fields_expired = 0;

  // Only the origin of a transaction keeps the trees that it captures.
  bool keeps_trees = false;
  bool has_captures() const { return is_in_use_ && any_captures(); }
  // `answers`, with the captured trees in the places of their empty values.
  std::string with_captures(std::string_view answers) const;

 private:
  struct Collections;

  Collections& collections();
  void reset_texts();
  void save_collections();
  void undo_collections();
  void recycle_texts();
  void finish_collections();
  bool any_captures() const;

  Now now_;
  size_t bytes_ = 0;
  size_t examined_bytes_ = 0;  // the part of that which the current operation has examined
  uint64_t parts_ = 0;
  std::string_view event_;                           // of the current operation
  std::vector<std::unique_ptr<std::string>> texts_;  // the first texts_used_; the rest keep space
  size_t texts_used_ = 0;
  tree::Allocator* const allocator_;
  std::unique_ptr<Collections> collections_;  // made on first use: most edits need none
  bool is_in_use_ = false;                    // since the last finish()
};

}  // namespace ram::value
