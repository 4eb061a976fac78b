// An optimistic transaction. It reads a snapshot of the state, with its own edits on top. It
// commits only if everything that it read is unchanged when its log entry is applied.
//
// Reads become conditions, called *guards*. A key is guarded by its last revision, or by its
// absence. The size or a scan of a table is guarded by the table's mark (store/change_stamps.h). A
// range of an ordered table is guarded by its row count and its highest revision. An absent key may
// have been created and deleted meanwhile. That is safe, because the read is true again at the
// point where the whole transaction takes effect. Blind writes have no guard, and never conflict.
//
// Transactions are evaluated here exactly as when the log is applied (staging.h), so their answers
// are known at once. Only operations that change something are sent, and they commit atomically.
//
// Use it only on the thread of its Reading.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "base/headroom_buffer.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/served_slots.h"
#include "machine/attempt_items.h"
#include "machine/key_order.h"
#include "store/reading.h"
#include "value/answer.h"
#include "value/cell.h"
#include "value/now.h"
#include "value/operation.h"
#include "value/operation_table.h"
#include "value/transaction_codec.h"
#include "value/transaction_sections.h"

namespace ram::machine {

// Returns the revision that last changed `key`, or `table`, in `reading`, for the conditions
// kUnchanged and kTableUnchanged. If a change is in progress, it returns a revision that never
// matches.
Revision last_change(const store::Reading& reading, std::string_view table, std::string_view key);
Revision last_change(const store::Reading& reading, std::string_view table);
// Whether `reading` shows another table than `table`, or any removal. It can miss a removal if a
// later revision than that of `reading` has overwritten its marks.
bool has_writes_outside(const store::Reading& reading, std::string_view table);

// How the attempt specified an expiry time that it set. The actual cluster time is fixed when the
// log entry is applied, because the attempt's own time may be stale by then.
enum class Asked : uint8_t {
  kBefore,  // the attempt set no expiry, or copied an existing one exactly
  kAfter,   // a duration
  kAtWall,
  kAfterRead,  // a duration, which may have been computed from a TTL that was read
};

class Attempt {
 public:
  // `reading` must outlive every call that reads data which the attempt has not cached. Time stays
  // fixed at `now`.
  Attempt(const store::Reading& reading, const value::Now& now);

  // What `key` holds. Valid until the attempt changes it.
  const value::Cell& look(std::string_view table, std::string_view key);
  // How the key's expiry time was specified. Requires: the key was read, and has a TTL.
  Asked asked(std::string_view table, std::string_view key) const;
  // Records that the caller has read the TTL of `key`, so TTLs that it sets in this portion may be
  // derived from it. Requires: the key was read.
  void note_ttl_read(std::string_view table, std::string_view key);
  // The same for a hash field with the deadline `end`. A field does not record that this attempt
  // has set its TTL, so all field TTLs of the attempt then count from now().
  void note_field_ttl_read(const End& end);
  const value::Now& now() const { return work_.now(); }
  // Returns the number of keys in `table`. Cost: proportional to the keys that this attempt has
  // accessed, or to all keys if the table has changed since the snapshot.
  uint64_t size(std::string_view table);
  // Like size(), but returns nullopt if it would have to visit every key.
  std::optional<uint64_t> known_size(std::string_view table);
  // Like Reading::scan(). Keys that exist only in this attempt come last.
  uint64_t scan(std::string_view table, uint64_t cursor, size_t count,
                FunctionRef<void(std::string_view key, const value::Cell& cell)> each);

  // The calls for ordered tables. They return false or nullopt if `table` is not ordered.
  bool is_ordered(std::string_view table);
  std::optional<uint64_t> count(std::string_view table, const KeyBounds& bounds);
  // Visits rows until `each` returns false, and guards the range that far. `each` must not call
  // this attempt. The key lives as long as the attempt and its Reading.
  bool range(std::string_view table, const KeyBounds& bounds, Direction direction,
             FunctionRef<bool(std::string_view key, const value::Cell& cell)> each);

  // Evaluates `transaction` on top of the earlier ones, whose edits its conditions also see. Sets
  // the outcome and the answers of `reply`. Requires: `transaction` is well formed.
  void run(HeadroomBuffer transaction, value::Reply& reply);
  // The same for a copy of `transaction`.
  void run(const value::TransactionSections& transaction, value::Reply& reply);
  // For a transaction that the caller commits before the attempt (value/staged_values.h). If it
  // `is_visible`, it is evaluated like any other, but leaves no edit or guard, and does not count
  // towards the limits.
  void run_ahead(HeadroomBuffer transaction, bool is_visible, value::Reply& reply);
  const std::vector<std::string_view>& ahead() const { return ahead_; }
  // Takes the bytes of the transactions given to run_ahead(). Afterwards the attempt may only be
  // destroyed.
  std::vector<HeadroomBuffer> take_ahead();
  // What the edits so far count towards kTransactionParts for their elements.
  uint64_t element_parts() const { return work_.parts(); }
  size_t work_bytes() const { return work_.bytes(); }
  // A key that the caller wanted as a string holds a collection, so the attempt must not commit.
  struct WrongKind {
    std::string table;
    std::string key;
  };
  std::optional<WrongKind> wrong_kind;
  // As loaded when the attempt began. On a shard, the first guard is that of the row `self`, so any
  // change of these slots is a conflict.
  ServedSlots served() const { return served_; }
  // Whether the attempt has accessed a slot outside served() since the last undo(). If so, it must
  // not commit.
  bool has_unserved_key() const { return has_unserved_key_; }
  // Whether a run has failed and its tree edits could not be undone. If so, the attempt must not
  // commit.
  bool is_broken() const { return is_broken_; }
  // Whether every further run fails with kTooLarge. What was refused counts towards the limit.
  bool is_spent() const { return is_broken_ || work_.bytes() > kTransactionBytesMax; }
  // Discards all edits. Earlier reads stay guarded.
  void undo();

  // The next edit begins a portion (value/operation.h), unless it is the first.
  void begin_portion() {
    portion_at_ = edits_.size();
    read_end_.reset();
  }

  // Removes the current portion from edits(), but not from what look() shows. Its guards stay.
  // Returns false, and removes nothing, if that would need an undo().
  bool withdraw_portion();
  // The number of the current portion's first edit.
  size_t portion_start() const { return portion_at_; }

  // Whether an edit sets a TTL after one was read. In the log a TTL counts from the commit, so one
  // that is written back would gain the time between now() and then.
  bool sets_ttl_after_read() const {
    return !deadlines_.empty() || (sets_field_ttl_ && reads_ttl_);
  }
  // Makes those edits count from now(). Requires: now() is not from before the call began, or a new
  // TTL would expire early.
  void fix_deadlines();
  // Visits the keys that were read and had a deadline before `time`.
  void for_each_overdue(ElapsedMs time,
                        FunctionRef<void(std::string_view table, std::string_view key)> each) const;
  // The same for hashes, and the deadline of one of their fields.
  void for_each_overdue_hash(
      ElapsedMs time, FunctionRef<void(std::string_view table, std::string_view key)> each) const;
  // Whether it has read the TTL of a field that had no time left.
  bool has_read_due_field() const { return has_read_due_field_; }

  // Replaces the guards of a table's keys by one for the table, if there are many, and the table
  // has not changed after `revision`. Returns whether it has replaced any.
  bool guard_unchanged_tables(Revision revision);

  // A hint that about so many keys of one table will be edited.
  void expect_edits(size_t count) {
    edits_.reserve(count);
    expected_keys_ = count;
  }
  // The operations to commit. Their strings live as long as this attempt.
  const std::vector<value::Operation>& edits() const { return edits_; }
  void for_each_guard(FunctionRef<void(const value::Condition&)> each) const;
  // Whether everything that this attempt has read is the same in `later`.
  bool holds(const store::Reading& later) const;

  // Releases the Reading. After this, the attempt accesses only keys that it has cached, and no
  // collection. Drafts are discarded now, because discarding reads the trees that they were opened
  // from.
  void close() {
    work_.finish();
    reading_ = nullptr;
  }

 private:
  struct Item {
    value::Cell cell;
    Revision base;  // the key's last revision in the snapshot; none if the key was absent
    std::optional<End> base_end;
    std::optional<ElapsedMs> base_field_deadline;
    bool is_read = false;         // the caller has seen something of the stored value
    bool depends_on_base = true;  // the cell still depends on the stored value
    bool is_written = false;
    uint64_t at = 0;  // the number of the last operation on the key; a later clear overrides it
    Asked asked = Asked::kBefore;
  };
  // The operands of a kRangeIs condition. They describe the Reading, without the attempt's edits.
  struct RangeGuard {
    std::string lower;
    std::string upper;  // empty: there is no bound
    uint64_t count = 0;
    Revision newest = {};

    bool covers(std::string_view key) const {
      return key >= lower && (upper.empty() || key < upper);
    }
  };
  struct Table {
    AttemptItems<Item> items;
    std::vector<RangeGuard> ranges;
    uint64_t cleared_at = 0;  // 0 if the table was not cleared
    bool is_system = false;   // a system table, which survives clearing all tables
    bool is_read = false;     // the caller has read the whole table
    Revision changed;         // the table's last change, if `is_read`
  };
  // The state of an item before an operation, for undo.
  struct Saved {
    Item* item = nullptr;
    value::Cell cell;
    bool depends_on_base = false;
    bool is_written = false;
    uint64_t at = 0;
    Asked asked = Asked::kBefore;
    uint64_t* cleared_at = nullptr;
    uint64_t cleared_before = 0;
  };
  struct Point {
    size_t saved;
    size_t edits;
  };

  void drop_unserved_guards();
  Table& table_of(std::string_view name);
  Table& add_table(std::string_view name);
  Table& look_at(std::string_view name);
  Item& item_of(Table& table, std::string_view name, std::string_view key);
  // Requires: the key was read.
  const Item& known_item(std::string_view name, std::string_view key) const;
  store::Key hashed(std::string_view key) const { return {key, store::hash_of(key, hash_seed_)}; }
  std::optional<KeyOrder> order_of(std::string_view name);
  void guard_range(std::string_view name, const KeyOrder& order, KeyBounds bounds);
  // Resets the item to absent if an earlier clear has removed its key.
  void refresh(const Table& table, Item& item);
  bool is_void(const Table& table, const Item& item) const { return item.at < last_clear(table); }
  bool is_cleared(const Table& table) const { return last_clear(table) != 0; }
  uint64_t last_clear(const Table& table) const {
    return table.is_system ? table.cleared_at : std::max(table.cleared_at, all_cleared_at_);
  }
  // Starts a run. False: the attempt is spent, and `reply` says so.
  bool begin_run(value::Reply& reply);
  // `transaction` lives as long as this.
  void run_kept(std::string_view transaction, value::Reply& reply);
  bool holds(const value::Condition& condition);
  Revision found(const value::Condition& condition, value::About about);
  template <class Operations, class Worker>
  friend value::Outcome run_steps(Operations& transaction, value::AnswerWriter& answers,
                                  Worker& worker);
  value::Outcome operate(const value::Operation& operation, value::AnswerWriter& answers);
  void add(value::Operation edit);
  void note_ttl_read(const Item& item);
  void note_deadline(Item& item, const std::optional<End>& before);
  value::Outcome room(size_t answered) const;
  value::Outcome operate_on(Item& item, const value::Operation& operation,
                            value::AnswerWriter& answers, value::Operation& edit, bool& is_edit);
  value::Cell cell_of(std::string_view table, const store::Key& key);
  void begin_step(uint32_t) {
    step_ = point();
    work_.save();
  }
  void undo_step(size_t) { back_to(step_); }
  Point point() const { return {saved_.size(), edits_.size()}; }
  void back_to(const Point& point);

  const store::Reading* reading_;
  const uint64_t hash_seed_;  // of its store
  const ServedSlots served_;
  Revision self_revision_;
  value::Work work_;
  // The transactions run so far; edits and cells point into them.
  std::deque<HeadroomBuffer> transactions_;
  // The same, for transactions that were copied.
  std::pmr::monotonic_buffer_resource copies_{std::pmr::new_delete_resource()};
  std::map<std::string, Table, std::less<>> tables_;
  size_t expected_keys_ = 0;  // a size hint for the next table that is not a system table
  uint64_t all_cleared_at_ = 0;
  uint64_t operations_ = 0;
  uint64_t guarded_rows_ = 0;  // of all range guards
  std::vector<value::Operation> edits_;
  std::vector<std::string_view> ahead_;
  size_t portion_at_ = 0;  // the index in edits_ where the last portion begins
  // History conditions that held; no read guard implies them.
  std::vector<value::Condition> histories_;
  std::optional<End> read_end_;                    // of the last TTL that was read in this portion
  std::vector<std::pair<size_t, End>> deadlines_;  // for fix_deadlines(), by the edit's number
  std::vector<Saved> saved_;                       // undo records of the current transaction
  Point step_{};                                   // where its current step began
  Asked lifted_ = Asked::kBefore;                  // for the value in the hand (value/cell.h)
  bool is_broken_ = false;
  bool has_unserved_key_ = false;
  bool sets_field_ttl_ = false;
  bool reads_ttl_ = false;
  bool has_read_due_field_ = false;
};

}  // namespace ram::machine
