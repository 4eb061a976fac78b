// Edits of trees that can be undone, committed or discarded.
//
// A transaction has one Drafts, and opens a Draft for each tree that it touches:
//
//   Draft& draft = drafts.open(entry.tree());  // or drafts.create(Order::kHashed)
//   drafts.save();                             // before a step that may fail alone
//   draft.put("field", "value");
//   drafts.undo();                             // if the step failed
//   store.put(table, key, draft, revision, type, end);  // commits this draft
//   drafts.clear();                            // discards all others
//
// An edit copies the path to its leaf, and changes in place only what was made since the last
// save() or capture(). So the version that was opened is never touched. A block that the draft made
// is freed as soon as neither the saved point nor a capture needs it. A block that a committed
// draft replaced is freed by Drafts::clear() if no reader has been able to see it
// (Allocator::expose()).
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "tree/allocator.h"
#include "tree/element.h"
#include "tree/version.h"

namespace ram::tree {

class Drafts;
class Editor;
class Lookup;

// The most that a node holds. Tests make both smaller.
struct Shape {
  static constexpr size_t kLeafBytesMax = 1024;
  static constexpr size_t kChildrenMax = 64;

  size_t leaf_bytes = kLeafBytesMax;
  size_t children = kChildrenMax;  // at least 4
};

// A block that a draft has removed from its tree, and that older versions still use.
struct Replaced {
  const Block* block;
  bool with_children;  // a whole subtree was cut off
  bool of_index;  // only a member index uses it: it is not a long member, and has none below it
};

// The old bytes that Draft::overwrite() replaced at `offset` in the element at `position`.
struct Overwritten {
  uint64_t position;
  size_t offset;
  std::string bytes;
};

// A walk that copies some blocks of a tree to new addresses, in steps.
struct Relocation {
  FunctionRef<bool(const Block&)> should_move;
  // Where it goes on: among the elements, and after those in the member index.
  uint64_t position;
  // In units of some 100 ns. `should_move` may reduce it too.
  size_t& budget;

  void spend(size_t units) { budget -= units < budget ? units : budget; }
};

// An edit invalidates the elements and cursors that were read from version(). They may still be the
// arguments of that edit.
class Draft {
 public:
  // A cut of more members than this leaves them in the index of a sorted set, for sweep().
  static constexpr uint64_t kEagerCutMax = 1024;

  explicit Draft(Drafts& drafts) : drafts_(drafts) {}
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  // With all edits so far. It may be empty.
  const Version& version() const { return version_; }

  // kBytes and kHashed. True: the key is new.
  bool put(std::string_view key, std::string_view value = {}, bool flag = false);
  // kScored. Returns the score that the member had. Requires: `score` is not NaN.
  std::optional<double> set_score(std::string_view member, double score, bool flag = false);
  // Any order but kPosition. False: there is no such key or member.
  bool erase(std::string_view key);
  // The same for a key that was looked up in version() since the last edit.
  bool put(const Lookup& key, std::string_view value, bool flag = false);
  std::optional<double> set_score(const Lookup& member, double score, bool flag = false);
  bool erase(const Lookup& key);

  // kPosition. Requires: position <= count for insert(), position < count for replace().
  void insert(uint64_t position, std::string_view value, bool flag = false);
  void replace(uint64_t position, std::string_view value, bool flag = false);
  // As replace(), for the value from `offset` on. A shorter one is padded with zeros. The digest
  // lags until update_digest(), so that many edits hash an element once. Requires: no element moves
  // or is removed before that, and `bytes` do not lie in this tree.
  void overwrite(uint64_t position, size_t offset, std::string_view bytes);
  // Saving, capturing and committing do this, too.
  void update_digest();

  // Any order. Removes the positions [first, last) in O(height); a sorted set takes up to
  // kEagerCutMax lookups more. Requires: first <= last <= count.
  void cut(uint64_t first, uint64_t last);
  // kPosition. Removes all `ranges` in one pass, which copies each affected node once. Requires:
  // they exist, ascend without overlap, and none is empty.
  void cut(std::span<const Positions> ranges);
  // Any order. Adds elements after the last one, and fills its leaves. False: a prefix is wrong for
  // the order, or the elements do not ascend, or a member is there twice; the draft is then only
  // good for undo or discarding. Requires: the elements do not lie in this tree.
  [[nodiscard]] bool append(std::span<const Element> elements);
  // Appends only up to the first element that append() would refuse, or that is a stale member.
  // Returns how many it has appended. Requires: their prefixes are right, and they lie elsewhere.
  size_t append_some(std::span<const Element> elements);

  // The version as it is now, which later edits, undo and discarding leave valid: from here on its
  // blocks go through Allocator::retire().
  Version capture();

  // ---- for the store ----

  // The version that was opened.
  const Version& base() const { return base_; }
  // How many edits were made, undone ones too.
  uint64_t edits() const { return edits_; }
  // What overwrite() has replaced, in order, in undone calls too. The caller may take the bytes.
  std::span<Overwritten> overwritten() { return overwritten_; }
  bool is_committed() const { return is_committed_; }
  // Erases stale members from the index, from `position` in it on, and reduces `budget` by the work
  // done, in units of some 100 ns. Returns the position to go on from, 0 at the end.
  uint64_t sweep(uint64_t position, size_t& budget);
  // Copies the blocks that `job` picks, and the paths to them, until its budget is spent. The
  // elements and the shape stay the same. It always makes progress. True: it has reached the end.
  bool relocate(Relocation& job);
  // Transfers the blocks of version(), and those passed to `each`, to the caller. Call it once; no
  // edit or undo may follow. base() stays readable at least until Drafts::clear().
  void commit(FunctionRef<void(const Replaced&)> each);

 private:
  friend class Drafts;
  friend class Editor;

  void open(const Version& base);
  void begin_edit();
  void end_edit();
  Editor elements();
  Editor index();
  bool append_members(std::span<const Element> more);
  // These two require members that ascend, above the last one. The first returns how many it has
  // appended. The second does nothing, and returns false, unless all are new to the index.
  size_t append_new_members(std::span<const Element> more);
  bool append_with_new_index(std::span<const Element> more);
  std::vector<Element> store_long_members(std::span<const Element> more);
  // The tree no longer has this block.
  void unlink(const Block& block, bool with_children, bool of_index) {
    if (block.birth >= saved_at_) return peel({&block, with_children, of_index}, saved_at_);
    replaced_.emplace_back() = {&block, with_children, of_index};
  }
  void forget_saved();
  void undo();
  void discard();
  void peel(const Replaced& replaced, uint64_t birth);
  void free_born_since(uint64_t birth);
  void free_unused();

  Drafts& drafts_;
  Version base_;
  Version version_;
  Version saved_;
  // Births: of the first block that it made, the first since the saved point, and the first since
  // the last capture. New blocks get the greatest of them.
  uint64_t opened_at_ = 0;
  uint64_t saved_at_ = 0;
  uint64_t captured_at_ = 0;
  uint64_t birth_ = 0;
  std::vector<Replaced> replaced_;  // after commit(): those that no reader has seen
  size_t replaced_at_save_ = 0;
  std::vector<Overwritten> overwritten_;
  std::vector<uint64_t> unhashed_;  // ascending positions; their blocks have birth_
  uint64_t edits_ = 0;
  uint64_t last_cut_ = 0;   // the position of the last member that was cut alone
  bool is_edited_ = false;  // since the saved point
  bool is_committed_ = false;
  bool may_have_deadlines_ = false;
};

// Reused from transaction to transaction. One that opens no draft pays a comparison.
class Drafts {
 public:
  // `allocator` outlives this.
  explicit Drafts(Allocator& allocator, Shape shape = {}) : allocator_(allocator), shape_(shape) {}
  Drafts(const Drafts&) = delete;
  Drafts& operator=(const Drafts&) = delete;
  ~Drafts() { clear(); }

  // O(1), and no block is made before the first edit. The draft lives until clear(), or until an
  // undo() to a point before it. `base` stays valid as long. At most one draft of a tree may be
  // committed.
  Draft& open(const Version& base);
  Draft& create(Order order) { return open({.order = order}); }

  // Sets the one point that undo() returns to. After clear() it is the start.
  void save() {
    if (open_ > 0) save_open();
  }
  // Undoes the edits of all drafts since the saved point, and discards those opened since.
  void undo();
  // Discards every draft that was not committed.
  void clear() {
    if (open_ > 0) clear_open();
  }

 private:
  friend class Draft;
  friend class Editor;

  void save_open();
  void clear_open();
  void discard_from(size_t first);

  Allocator& allocator_;
  const Shape shape_;
  std::vector<std::unique_ptr<Draft>> drafts_;  // the first open_; the rest keep their space
  size_t open_ = 0;
  size_t open_at_save_ = 0;
  std::vector<Draft*> edited_;        // since the saved point
  std::vector<const Block*> unused_;  // to be freed when the current edit ends
  std::vector<const Block*> stack_;   // for walks
};

}  // namespace ram::tree
