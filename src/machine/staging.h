// One transaction, worked out against the state without touching it; then applied as a whole.
//
// What it has changed so far stands in an overlay over the store: per key the value it leaves, per
// table whether it was cleared. So a failing operation leaves nothing behind, each operation sees
// those before it, and the store is told at most once of a key. "Changed" is the difference between
// the state before and after: to put the value that is there already is a change. A key that is
// created and erased again counts as erased, so that WATCH sees it.
//
// A step that fails alone is undone here, too: a cell is saved when the step first looks at it, and
// put back. What a failing step took of its record's room stays taken.
//
// Most transactions are one operation on one key. They need none of this bookkeeping: the same
// operation runs on a single cell. A series of them on one large collection or paged string keeps
// that cell, and writes it once (staging_series.cc). A move or a rename runs on two cells
// (staging_pair.cc).
//
// Reused from transaction to transaction: a small one allocates nothing. Loop thread only.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/ids.h"
#include "base/served_slots.h"
#include "machine/change_sink.h"
#include "machine/read_ahead.h"
#include "machine/tables.h"
#include "value/answer.h"
#include "value/cell.h"
#include "value/key_effect.h"
#include "value/operation.h"

namespace ram::machine {

// Nodes propose these themselves, for the keys of many tables at once.
bool is_removal_by_node(value::OperationKind kind);

class Staging {
 public:
  explicit Staging(Tables& tables)
      : tables_(tables),
        work_(&tables.store().tree_allocator()),
        use_of_name_(0, NameHash{&tables}) {}

  // Conditions mean by a revision above `last` the one that is kRevisionsLostMax further; none:
  // every revision is itself.
  void tell_apart(std::optional<Revision> last) { last_kept_ = last; }
  Revision meant_by(Revision told) const;
  // A transaction that names another slot fails.
  void set_served(ServedSlots served) { served_ = served; }

  // Works out the current transaction or portion of `parts`. Sets the outcome and the answers of
  // `reply`, not its revision. `now`, `origin`: of its record. `work_left`: bytes of answers and
  // appended values that the record may still make; is reduced. The transaction's bytes live until
  // the record is applied. Requires: `reply` has no answers.
  void run(ReadAhead& parts, const value::Now& now, NodeId origin, size_t& work_left,
           value::Reply& reply);

  // Whether deeds() are to have what is done to keys.
  void note_deeds(bool notes) { notes_deeds_ = notes; }
  // What it publishes and does, if it takes effect, in order. Of messages alone no revision comes.
  const std::vector<value::KeyEffect>& deeds() const { return deeds_; }
  // Then it has only been found out that it takes effect: each portion is to be run and applied.
  bool has_portions() const { return portion_at_ > 1; }
  // False: run() has kept the result of each portion, so they need not run one by one.
  bool needs_second_run() const { return needs_second_run_; }
  // Writes those results. Each portion that changes something advances `revision`.
  void apply_portions(Revision& revision, ChangeSink* sink);
  // True if apply() has anything to do.
  bool changes() const { return changes_; }
  // Writes what run() worked out, and tells `sink` of each key, if there is one. Requires:
  // changes(), once.
  void apply(Revision revision, ChangeSink* sink = nullptr) {
    RAM_CHECK(std::exchange(changes_, false));
    expired_fields_ += work_.fields_expired;
    if (pair_.is_current) return apply_pair(revision, sink);
    single_.table != nullptr ? apply_single(revision, sink) : apply_items(revision, sink);
  }
  // Discards the edits of trees that apply() has not written. Call it after each transaction,
  // before the store publishes. If the record has another transaction, run() must follow.
  void finish() { series_.empty() ? work_.finish() : finish_in_series(); }

  // Whether this node is the origin, which keeps the trees that a transaction captures.
  void keep_captures(bool keeps) { work_.keeps_trees = keeps; }
  const value::Work& work() const { return work_; }

  // Keys and hash fields that were ever removed because they were due.
  uint64_t expired() const { return expired_; }
  uint64_t expired_fields() const { return expired_fields_; }

 private:
  // What the transaction has last said of a table's order.
  enum class Declared : uint8_t { kNothing, kOrdered, kUnordered };
  // A table that the transaction names.
  struct TableUse {
    TableUse(std::string_view its_name, Tables::Table* found) : name(its_name), table(found) {}

    std::string_view name;
    Tables::Table* table;     // null: there is none
    uint32_t cleared_at = 0;  // the operation that last cleared it, from 1; 0: none
    bool wanted = false;      // there is none, and a put remains
    Declared declared = Declared::kNothing;
  };
  // A key that it names in an operation.
  struct Item {
    Item(uint32_t of_use, std::string_view bytes, uint64_t hash) : use(of_use), key{bytes, hash} {}

    uint32_t use;
    uint32_t at = 0;         // the operation that last looked here: what a later clear makes void
    uint32_t saved_for = 0;  // the last step that looked here, if it can be undone
    uint32_t portion = 0;    // the last that looked here
    bool is_stale = false;   // only a step that was undone looked here
    bool is_revisited = false;    // an earlier portion looked here, too
    uint32_t touches_before = 0;  // of the cell, when this portion first looked
    uint32_t visit = 0;           // in visits_
    store::Key key;
    const store::Entry* base = nullptr;  // what it held before, and the clear if there was one
    value::Cell cell;
  };
  struct ItemName {
    uint32_t use;
    store::Key key;
    bool operator==(const ItemName& other) const {
      return use == other.use && key.bytes == other.key.bytes;
    }
  };
  struct ItemHash {
    size_t operator()(const ItemName& name) const {
      return name.key.hash ^ (name.use * uint64_t{0x9e3779b97f4a7c15});
    }
  };
  struct NameHash {
    const Tables* tables;
    size_t operator()(std::string_view name) const { return tables->key(name).hash; }
  };
  // A cell, or a table's last clear, as it was before the step at hand.
  struct Saved {
    uint32_t number;  // in items_, or in uses_
    Item item;
  };
  struct SavedClear {
    uint32_t use;
    uint32_t cleared_at;
    Declared declared;
  };

  // What one portion leaves of one key.
  struct Visit {
    static constexpr uint32_t kLast = UINT32_MAX;

    uint32_t number;        // in items_
    uint32_t copy = kLast;  // in superseded_
  };
  // The key of a transaction that has one operation, or a key of a pair.
  struct Single {
    Tables::Table* table = nullptr;  // null: the transaction is in items_
    std::string_view table_name;
    Item item{0, {}, 0};
  };

  // What a pair has beside its first key, which is in single_.
  struct Pair {
    bool is_current = false;  // otherwise the rest is left over
    bool is_move = false;     // not set within a series
    bool has_second = false;
    Single second;
    std::vector<const value::Operation*> first_edits;  // those that have changed the first key

    bool has_second_tree() const {
      return is_current && has_second &&
             (second.item.cell.is_tree() ||
              (second.item.base != nullptr && second.item.base->is_tree()));
    }
  };
  struct PairShape {
    Tables::Table* table = nullptr;  // null: it is no pair
    bool is_move = false;
  };

  void reset();
  void reset_indexes();
  bool holds(const value::Condition& condition);
  Revision found(const value::Condition& condition, value::About about);
  bool range_holds(const value::Condition& guard);
  void load(Item& item, const store::Entry* entry);
  // Loads the key of `operation`, which was taken last. Requires: `key` has its table.
  void look_up(Single& key, const value::Operation& operation);
  Tables::Table* table_if_single(const value::Operation* only) const;
  value::Outcome run_single(value::Operation& operation, value::AnswerWriter& answers);
  value::Outcome conclude_single(value::Outcome outcome, const value::AnswerWriter& answers);
  void conclude(size_t& work_left, value::Reply& reply);
  void apply_single(Revision revision, ChangeSink* sink);

  // Of the transaction whose operations are the next parts.
  PairShape shape_of_pair(uint32_t operations) const;
  value::Outcome run_pair(ReadAhead& parts, value::AnswerWriter& answers);
  void apply_pair(Revision revision, ChangeSink* sink);
  bool add_move_to_series(Revision revision, ChangeSink* sink);
  bool move_continues_series() const;

  // Whether the next transaction can share the cell of single_.
  bool series_continues() const;
  // False: the transaction has to be written by itself.
  bool add_to_series(Revision revision, ChangeSink* sink);
  void report_in_series(Revision revision, ChangeSink* sink);
  void run_in_series(ReadAhead& parts, size_t& work_left, value::Reply& reply);
  value::Outcome operate_in_series(const value::Operation& operation, value::AnswerWriter& answers);
  void roll_back_series();
  void finish_in_series();
  void write_series();
  // Eviction counts a write even if its version never reaches the store.
  void count_skipped_write(const Tables::Table& table, const Item& item);

  value::Outcome run_items(ReadAhead& parts, value::AnswerWriter& answers);
  void apply_items(Revision revision, ChangeSink* sink);
  // Whether the transaction has created the key, and has then erased it or cleared its table.
  bool is_brief(const Item& item) const {
    return item.base == nullptr && (!item.cell.exists() || is_void(item)) &&
           item.cell.is_touched() && !item.is_stale;
  }
  void note_brief(std::string_view table, const Item& item, Revision revision, ChangeSink* sink);
  void write(Tables::Table& table, std::string_view name, const Item& item, Revision revision,
             ChangeSink* sink);
  template <class Operations, class Worker>
  friend value::Outcome run_steps(Operations& transaction, value::AnswerWriter& answers,
                                  Worker& worker);
  value::Outcome operate(value::Operation& operation, value::AnswerWriter& answers);
  value::Outcome operate_and_note(const value::OperationRow& row, value::Cell& cell,
                                  const value::Operation& operation, value::AnswerWriter& answers);
  value::Outcome operate_without_key(const value::Operation& operation,
                                     value::AnswerWriter& answers);
  value::Outcome operate_on_table(const value::Operation& operation);
  // Empty if import mode lets the operation run. Requires: some table is in that mode.
  std::optional<value::Outcome> guard_imports(const value::Operation& operation,
                                              value::AnswerWriter& answers) const;
  value::Outcome room(size_t answered) const;
  void begin_step(uint32_t alone);
  void undo_step(size_t answered);
  void save(Item& item, bool is_new);
  value::Outcome survey();  // sets changes_
  bool survey_orders(size_t& new_tables);
  bool has_room_for(size_t new_tables) const;
  void clear_all(Revision revision, ChangeSink* sink);
  void clear(Tables::Table& table, Revision revision, ChangeSink* sink);
  void put(Tables::Table& table, const Item& item, Revision revision);
  void note_owner(std::string_view table, const Item& item, Revision revision);
  void keep_owner(std::string_view table, const Item& item, Revision revision);
  void drop_emptied();

  uint32_t use_of(std::string_view table);
  std::optional<uint32_t> find_use(std::string_view table) const;
  void index_last_use();
  Item& item_of(const value::Operation& operation);
  Item* find_item(uint32_t use, std::string_view key, uint64_t hash);
  void index_last_item();
  void revisit(Item& item, const value::Operation& operation);
  uint32_t cleared_at(uint32_t use) const;
  bool is_void(const Item& item) const { return item.is_stale || item.at < cleared_at(item.use); }

  Tables& tables_;
  std::optional<Revision> last_kept_;
  NodeId origin_;
  ServedSlots served_;
  const ReadAhead* parts_ = nullptr;  // from run() to finish()

  Pair pair_;
  Single single_;
  std::vector<value::Operation> series_;  // have changed its cell, but not yet the store
  Revision series_revision_;              // of the last of them
  ChangeSink* series_sink_ = nullptr;     // that has heard of them
  std::string series_text_;               // the newest value, if it is a contiguous string
  bool needs_reset_ = false;              // the last transaction was not single
  std::vector<TableUse> uses_;
  std::vector<Item> items_;
  std::vector<Visit> visits_;     // in the order in which they began
  std::vector<Item> superseded_;  // as they were when a later portion came
  std::bitset<256> named_;        // by the hashes of items_: most new keys need no search
  value::Work work_;
  // Filled once there are more than a few, which are quicker to look through.
  std::unordered_map<std::string_view, uint32_t, NameHash> use_of_name_;
  std::unordered_map<ItemName, uint32_t, ItemHash> item_of_name_;
  size_t work_left_ = 0;     // of the record
  uint32_t operation_ = 0;   // number of the one at hand, from 1
  uint32_t portion_at_ = 0;  // of the one that began the portion at hand; 0: none did
  uint32_t portion_ = 0;     // its number, from 0
  bool needs_second_run_ = false;
  uint32_t all_cleared_at_ = 0;
  bool changes_ = false;
  bool declares_ = false;  // it has created or dropped a table, perhaps in a step that was undone
  bool notes_deeds_ = false;
  std::vector<value::KeyEffect> deeds_;
  std::string_view called_;  // the next one

  // The step at hand, if it fails alone.
  uint32_t step_at_ = 0;  // its first operation; 0: it takes all with it
  uint32_t all_cleared_before_ = 0;
  size_t deeds_before_ = 0;
  std::vector<Saved> saved_;
  std::vector<SavedClear> saved_clears_;

  uint64_t expired_ = 0;
  uint64_t expired_fields_ = 0;
};

}  // namespace ram::machine
