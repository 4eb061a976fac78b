// Batch: conditions on keys, then edits of keys, in any tables: all of it takes effect, at one
// point, or nothing does.
//
//   ram::Batch move;
//   move.if_revision("accounts", "alice", revision)
//       .put("accounts", "alice", "90")
//       .put("accounts", "bob", "110");
//   ram::Result<ram::BatchResult> done = node.commit(std::move(move));
//
// Edits run in the order they were added, each sees the ones before it. Every edit has an answer,
// in the same order.
//
// What is to fail alone stands in a step of its own:
//
//   batch.step().if_absent("seats", "1a").put("seats", "1a", "bob");
//   batch.step().add("visits", "bob", 1);
//
// Not thread-safe. Arguments beyond a limit (docs/reference/limits.md) are found when the batch is
// committed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ram/export.h"
#include "ram/until.h"

namespace ram {

class HashEdits;
class ListEdits;
class Owner;
class SetEdits;
class SortedSetEdits;

class RAM_EXPORT Batch {
 public:
  // Conditions. If one does not hold, the batch has no effect.
  Batch& if_absent(std::string_view table, std::string_view key);
  Batch& if_present(std::string_view table, std::string_view key);
  // The key exists, and `revision` last changed it.
  Batch& if_revision(std::string_view table, std::string_view key, uint64_t revision);
  // Nothing happened to the key since a Moment in which `change` was its last_change(), whether it
  // exists or not; or to anything in the table. Of the whole batch, never of a step.
  Batch& if_unchanged(std::string_view table, std::string_view key, uint64_t change);
  Batch& if_unchanged(std::string_view table, uint64_t change);

  // What is added from here on, up to the next call of this, is a step: if one of its conditions
  // does not hold, or one of its edits fails, that alone has no effect, and all else stands. Its
  // conditions see the steps before it. If something fails that was added before the first step,
  // nothing has an effect.
  Batch& step();

  // Sets `key`, which then stays until it is erased. Answer: nothing.
  Batch& put(std::string_view table, std::string_view key, std::string_view value);
  // The same, but the key ends then.
  Batch& put(std::string_view table, std::string_view key, std::string_view value, Until end);
  // The same, but the key keeps the end that it has, if any. So do append() and add().
  Batch& put_keeping_end(std::string_view table, std::string_view key, std::string_view value);
  // Sets `key`. Answer: the value before, if there was one.
  Batch& exchange(std::string_view table, std::string_view key, std::string_view value);
  // Answer: number, 1 if `key` existed.
  Batch& erase(std::string_view table, std::string_view key);
  // Erases. Answer: the value before, if there was one.
  Batch& take(std::string_view table, std::string_view key);
  // Appends to the value, an absent one is empty. Answer: number, its new length.
  Batch& append(std::string_view table, std::string_view key, std::string_view suffix);
  // Adds to the value, a decimal number of 64 bits; an absent one is 0. Answer: number, the sum.
  // If the value is no such number, or the sum is none, the whole batch has no effect.
  Batch& add(std::string_view table, std::string_view key, int64_t delta);
  // Has `key` end then, if it exists and `rule` allows it; an end that is past erases it. Answer:
  // number, 1 if it did so.
  Batch& expire(std::string_view table, std::string_view key, Until end,
                EndRule rule = EndRule::kAlways);
  // Has `key` stay until it is erased. Answer: number, 1 if it had an end.
  Batch& persist(std::string_view table, std::string_view key);
  // Has `key` go with `owner`, one of the node that commits this, if it exists. Answer: number, 1
  // if it does. The batch is kInvalid if by then the owner has lost its keys, or has gone.
  Batch& own(std::string_view table, std::string_view key, const Owner& owner);
  // Says that `owner` makes this write. It then loses nothing by it, and each other owner whose key
  // the write changes is told (owner.h). Not an edit: it has no answer.
  Batch& written_by(const Owner& owner);
  // Reads `key` in the same moment. Answer: its value, if there is one.
  Batch& get(std::string_view table, std::string_view key);
  // Answer: number, for how many milliseconds `key` stays yet, or at which it ends, since 1970 by
  // the wall clock; -1 if it has no end, -2 if there is no such key.
  Batch& time_left(std::string_view table, std::string_view key);
  Batch& end_time(std::string_view table, std::string_view key);
  // Erases every key of `table`, at a cost that does not depend on how many there are.
  // Answer: nothing.
  Batch& clear(std::string_view table);
  // The same for all tables. Answer: nothing.
  Batch& clear_all();

  // Edits of a collection: batch.hash("users", "bob").set("name", "Bob"). Each edit returns the
  // batch. See ram/hash.h, set.h, sorted_set.h and list.h.
  HashEdits hash(std::string_view table, std::string_view key);
  SetEdits set(std::string_view table, std::string_view key);
  SortedSetEdits sorted_set(std::string_view table, std::string_view key);
  ListEdits list(std::string_view table, std::string_view key);

  // Publishes `text` on `channel` (ram/message.h), or on one of those apart that are sharded; in
  // its place among all that is written, if the batch, or its step, has an effect. Answer: number,
  // how many subscribers it reaches in the whole cluster, as far as this node has heard.
  Batch& publish(std::string_view channel, std::string_view text);
  Batch& publish_sharded(std::string_view channel, std::string_view text);

  // Has the batch applied even if it takes the data over the memory limit, like a script with the
  // flag allow-oom. Nothing else bounds such writes. A batch that does not grow the data needs no
  // flag.
  Batch& allow_oom() {
    allows_oom_ = true;
    return *this;
  }

  bool empty() const { return conditions_ == 0 && edits_ == 0; }
  size_t edits() const { return edits_; }
  size_t steps() const { return steps_.size(); }

 private:
  friend class BatchAccess;
  // How many of each it has. In the log its conditions are edits, too, which answer nothing.
  struct Step {
    uint32_t conditions = 0;
    uint32_t edits = 0;
  };
  // An edit, by its number.
  struct Published {
    uint32_t edit = 0;
    bool is_sharded = false;
    std::string channel;
  };
  enum class Misuse : uint8_t {
    kNone,
    kMisplaced,   // a condition of the whole batch stands in a step
    kHiddenKeys,  // its Attempt took a failed range for an empty one
  };
  // Encoded as they are added (src/value/transaction_codec.h): a batch is bytes from the start.
  std::string condition_bytes_;
  std::string edit_bytes_;
  size_t conditions_ = 0;
  size_t edits_ = 0;
  std::vector<Step> steps_;
  std::vector<Published> published_;
  std::vector<uint64_t> writers_;  // owners, by portion
  uint32_t element_parts_ = 0;     // what the elements in its edits count towards the limit
  uint8_t level_ = 0;              // that all members need, to understand it
  bool too_large_ = false;         // a key, value or table name was beyond its limit
  Misuse misuse_ = Misuse::kNone;
  bool allows_oom_ = false;
  std::shared_ptr<const std::string> flushed_by_;  // for the log; shared to keep a Batch small
};

enum class Outcome : uint8_t {
  kApplied,
  kConditionFailed,  // a condition did not hold; no effect
  kNotANumber,       // add() met a value that is no decimal number of 64 bits; no effect
  // add() or append() would leave the range of their results, or an end is beyond 64 bits; no
  // effect
  kOverflow,
  // The rest have no effect either, and occur only where a key holds a collection or should.
  kWrongKind,   // the key holds another kind of value than the edit needs
  kNoKey,       // the edit needs a key that is absent
  kOutOfRange,  // an index or an id is not in the range that the edit needs
  kNoGroup,     // the consumer group does not exist
  kExists,      // what the edit is to create exists already
};

struct Answer {
  std::optional<std::string> value;
  int64_t number = 0;
};

struct BatchResult {
  Outcome outcome = Outcome::kApplied;
  // Of this batch; 0 if it changed nothing.
  uint64_t revision = 0;
  // One per edit; empty unless kApplied. Those of steps are there.
  std::vector<Answer> answers;
  // One per step, as if it had been a batch of its own; empty unless kApplied.
  std::vector<BatchResult> steps;
};

// The elements of an answer that is a list, such as the values that an edit took from a collection.
RAM_EXPORT std::vector<Answer> elements_of(const Answer& list);

}  // namespace ram
