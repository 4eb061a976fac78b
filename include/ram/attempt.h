// Attempt: one run of an optimistic transaction. It is a read snapshot (a Moment) plus buffered
// edits. The edits commit as one transaction, provided that nothing the attempt read has changed in
// the meantime. Node::transact() passes an Attempt to your function.
//
//   ram::Result<uint64_t> moved = node.transact([](ram::Attempt& attempt) {
//     const std::optional<ram::Found> seat = attempt.get("seats", "1a");
//     if (!seat) return ram::Status::invalid("1a is free");  // aborts: nothing is applied
//     attempt.put("seats", "2b", seat->value);
//     attempt.erase("seats", "1a");
//     return ram::Status();
//   });
//
// All reads come from one snapshot and include the attempt's earlier edits. The result of a read is
// valid until the attempt changes that key. The exceptions are tables(), last_change() and
// revision(): they ignore the edits, and may be out of date by the commit. Other readers see no
// edit until all of them take effect, atomically.
//
// A range that was read conflicts with any write to a key in it, also to a new one, so there are no
// phantoms. It counts only as far as it was iterated. A loop over a range of an unordered table
// that has keys makes the attempt fail, unless the program asks RangeCursor::status().
//
// The expiry time of a TTL set here is computed when the attempt commits. Until then, the key's
// ending() has a `cluster_time` of 0 or less. Passing that Ending to another key gives it the TTL
// as originally requested. Within this attempt, both keys then get exactly the same expiry time.
//
// Time does not advance within an attempt. If it reads a TTL and then sets one, the new TTL counts
// from the attempt's time, so writing a TTL back leaves the expiry time unchanged.
//
// For more control than transact() gives, call node.attempt(), read and edit, call prepare(), and
// commit batch() like any other batch. Outcome::kConditionFailed means a conflict; a new attempt
// may succeed. An attempt that only reads may see stale data: see Node::fence().
//
// Use an Attempt only in the thread that obtained it. Like a Moment, it should be short-lived.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "ram/batch.h"
#include "ram/export.h"
#include "ram/moment.h"
#include "ram/status.h"
#include "ram/until.h"

namespace ram {

namespace channels {
class Subscriptions;
}

// Timing state shared by all attempts of one call, including retries; see Attempt::prepare().
struct CallTime {
  // Set this once any batch that the call committed has returned a result, whatever the outcome.
  // The node then knows a cluster time from after the call began.
  bool is_current = false;
  // The cluster time of the first attempt. prepare() sets it.
  std::optional<std::chrono::milliseconds> began;
};

class RAM_EXPORT Attempt : public Moment {
 public:
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;
  ~Attempt();

  // Returns the number of keys in `table`. Cost: proportional to the number of its keys that this
  // attempt has accessed, or to all its keys if another writer changed it since the snapshot.
  uint64_t size(std::string_view table);
  // Like size(), but returns nullopt if it would have to visit every key. In that case you can
  // count the keys incrementally with scan().
  std::optional<uint64_t> known_size(std::string_view table);

  // Like Batch::put(). Writing a key that the attempt has not read never causes a conflict on that
  // key. Exceeding a limit makes the whole attempt fail.
  void put(std::string_view table, std::string_view key, std::string_view value);
  void put(std::string_view table, std::string_view key, std::string_view value, Until end);
  // Returns whether the key existed.
  bool erase(std::string_view table, std::string_view key);
  // Erases the first `limit` rows of a range of an ordered table, and returns how many there were.
  // Error: kInvalid if the table is not ordered, or those are more than kErasedRowsMax; nothing is
  // erased then.
  Result<uint64_t> erase_range(std::string_view table, KeyRange keys, uint64_t limit = UINT64_MAX);

  // Applies any Batch on top of the edits so far, also one that edits collections, which find()
  // reads. Returns the answers that it will have when the attempt commits. Error: kInvalid if a
  // limit is exceeded, or get() has met a collection; `step` is then not applied.
  Result<BatchResult> apply(Batch step);

  // Discards all edits. Earlier reads are still checked for conflicts.
  void undo();

  // Lets several callers share one attempt: starts a new portion, which holds the next caller's
  // edits. All portions commit together, atomically, but each gets its own revision, and watchers
  // are notified of each.
  void begin_portion();

  // Like Batch::written_by(), for the current portion.
  void written_by(const Owner& owner);

  // Call this after the last read and edit. If it returns a batch, discard this attempt, commit
  // that batch, and make a new attempt. That happens if this one has read a key that had expired
  // when the call began, or needs the current time for a TTL. The batch only removes expired keys.
  //
  // Without this call, every TTL counts from the commit.
  std::optional<Batch> prepare(CallTime& call);

  // Whether there is anything to commit.
  bool changes() const;
  // Returns the batch to commit: the edits, plus conditions that check everything that was read.
  Batch batch() const;

 private:
  friend class Moment;
  friend class Node;
  friend class RangeCursor;
  friend class Table;
  friend struct AttemptAccess;
  struct Edits;

  // `slot`: as in Moment's constructor. `wall_ms`: this machine's wall-clock time; the default is
  // the leader's, as last received.
  Attempt(const void* slot, const channels::Subscriptions& audience,
          std::optional<int64_t> wall_ms = std::nullopt);

  // Releases the read snapshot. After this, nothing can be read, and only keys that were already
  // read can be edited.
  void let_go();

  std::unique_ptr<Edits> edits_;
};

}  // namespace ram
