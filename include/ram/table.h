// Table: a named table of a node's cluster; the same table on every node.
//
//   ram::Table colors = node.table("colors");
//   ram::Status set = colors.put("sky", "blue").status();
//   ram::Result<std::optional<std::string>> sky = colors.get("sky");
//
// Keys may end by themselves, on all nodes at one point, and never early:
//
//   ram::Result<bool> mine = locks.insert("job", "n1", ram::Ttl(30s));  // true: it was absent
//   ram::Result<bool> seen = sessions.expire("bob", ram::Ttl(30min));  // true: it exists
//
// A table comes to be with its first write. Reads are linearizable: they see every write that was
// acknowledged, by whichever node, before the call. A write that returns OK is in the memory of a
// majority, and visible to every later read on every node.
//
// Blocking calls wait for at most their timeout and are not to be called from a callback. Callback
// forms return at once; the callback runs on the node's thread, exactly once, and must neither
// block nor throw. (A callback of a call that fails at once, or of a read that can be answered at
// once, runs in the caller.) Who does not want to know passes nullptr.
//
// Reads fail with kInvalid, kUnavailable, kJoining, kOverloaded. Writes fail, not applied, with
// kInvalid, kUnavailable, kJoining, kOverloaded, kOutOfMemory, and, perhaps applied, with
// kUnknownOutcome.
//
// A key holds a string or a collection. get, fetch, take, update and add fail with kInvalid if it
// holds a collection. put replaces a collection, and the other calls work on every kind.
//
// Thread-safe; a handle, cheap to copy. It may outlive its Node: calls then fail with kUnavailable.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ram/change.h"
#include "ram/export.h"
#include "ram/key_range.h"
#include "ram/options.h"
#include "ram/snapshot.h"
#include "ram/status.h"
#include "ram/ttl.h"
#include "ram/until.h"

namespace ram {

class Hash;
class List;
class Node;
class Set;
class SortedSet;

template <class T>
using Callback = std::function<void(T)>;

namespace detail {
// Matches {"a", "b"}, which C++ would turn into one invalid string_view, from the first pointer to
// the second. Calls for one key delete their overload for this type.
struct TwoLiterals {
  template <size_t N, size_t M>
  TwoLiterals(const char (&)[N], const char (&)[M]);  // NOLINT: literals are arrays
};
}  // namespace detail

// A value and the revision that last changed its key.
struct Entry {
  std::string value;
  uint64_t revision = 0;
};

class RAM_EXPORT Table {
 public:
  // The value of `key`, if it has one.
  Result<std::optional<std::string>> get(std::string_view key, ReadOptions options = {}) const;
  void get(std::string_view key, ReadOptions options,
           Callback<Result<std::optional<std::string>>> callback) const;

  // The values of all `keys`, as of one moment, in their order. A collection gives nullopt.
  Result<std::vector<std::optional<std::string>>> get(std::span<const std::string_view> keys,
                                                      ReadOptions options = {}) const;
  void get(std::vector<std::string> keys, ReadOptions options,
           Callback<Result<std::vector<std::optional<std::string>>>> callback) const;

  // The value with its revision, for compare_and_set.
  Result<std::optional<Entry>> fetch(std::string_view key, ReadOptions options = {}) const;
  void fetch(std::string_view key, ReadOptions options,
             Callback<Result<std::optional<Entry>>> callback) const;

  Result<bool> contains(std::string_view key, ReadOptions options = {}) const;
  void contains(std::string_view key, ReadOptions options, Callback<Result<bool>> callback) const;

  // Number of keys.
  Result<uint64_t> size(ReadOptions options = {}) const;
  void size(ReadOptions options, Callback<Result<uint64_t>> callback) const;

  // A copy of the strings whose keys begin with `prefix`, to iterate over.
  //
  // Cost: visits every key of the table, whatever the prefix, unless the table is ordered. So it
  // has no callback form, which would hold up the node. Moment::scan reads a large table without a
  // copy.
  Snapshot snapshot(std::string_view prefix = {}, ReadOptions options = {}) const;

  // The calls of this group need an ordered table (Node::create_table), or fail with kInvalid.
  // Costs are for a table of n keys.
  //
  // A copy of the rows whose keys are in `keys`, in order, from one snapshot. Cost: O(log n), and a
  // lookup for each row. The callback form may copy on the node's thread, so give it a limit.
  // Moment::range reads without a copy.
  Result<std::vector<RangeEntry>> range(KeyRange keys = {}, RangeOptions range = {},
                                        ReadOptions options = {}) const;
  void range(KeyRange keys, RangeOptions range, ReadOptions options,
             Callback<Result<std::vector<RangeEntry>>> callback) const;
  // The number of those rows. Cost: O(log n).
  Result<uint64_t> count(KeyRange keys = {}, ReadOptions options = {}) const;
  void count(KeyRange keys, ReadOptions options, Callback<Result<uint64_t>> callback) const;
  // The row with the lowest key, with the highest, and the nearest one above or below `key`, which
  // need not exist. For a callback, use range() with a limit of 1.
  Result<std::optional<RangeEntry>> first(ReadOptions options = {}) const;
  Result<std::optional<RangeEntry>> last(ReadOptions options = {}) const;
  Result<std::optional<RangeEntry>> next(std::string_view key, ReadOptions options = {}) const;
  Result<std::optional<RangeEntry>> previous(std::string_view key, ReadOptions options = {}) const;
  // Erases the first `limit` rows of a range atomically, and returns how many there were. Errors:
  // as Node::transact(); kInvalid if those are more than kErasedRowsMax.
  Result<uint64_t> erase_range(const KeyRange& keys, uint64_t limit = UINT64_MAX,
                               WriteOptions options = {});
  void erase_range(KeyRange keys, uint64_t limit, WriteOptions options,
                   Callback<Result<uint64_t>> callback);

  // Sets `key`, with the end that the options say and no other; returns the write's revision.
  Result<uint64_t> put(std::string_view key, std::string_view value, WriteOptions options = {});
  void put(std::string_view key, std::string_view value, WriteOptions options,
           Callback<Result<uint64_t>> callback);

  // Sets `key` only if it is absent; returns whether it did.
  Result<bool> insert(std::string_view key, std::string_view value, WriteOptions options = {});
  void insert(std::string_view key, std::string_view value, WriteOptions options,
              Callback<Result<bool>> callback);

  // Sets `key` only if `revision` last changed it (0: only if it is absent); returns the write's
  // revision, or nothing if it did not match.
  Result<std::optional<uint64_t>> compare_and_set(std::string_view key, uint64_t revision,
                                                  std::string_view value,
                                                  WriteOptions options = {});
  void compare_and_set(std::string_view key, uint64_t revision, std::string_view value,
                       WriteOptions options, Callback<Result<std::optional<uint64_t>>> callback);

  // Sets `key` to change(value), or to change(absent) if it is absent; returns the new value.
  // `change` runs here, in the calling thread (the callback form: on the node's thread), once per
  // attempt: when another write came between, it runs again. It must have no effects of its own.
  // If it throws, nothing is applied; the exception is passed on (the callback form: kInvalid).
  // The key keeps the end that it has, unless the options say another.
  Result<std::string> update(std::string_view key, std::string_view absent,
                             const std::function<std::string(std::string_view)>& change,
                             WriteOptions options = {});
  void update(std::string_view key, std::string_view absent,
              std::function<std::string(std::string_view)> change, WriteOptions options,
              Callback<Result<std::string>> callback);

  // Adds `delta` to the decimal number in `key`, which is 0 if absent; returns the sum. Concurrent
  // calls never conflict. The key keeps its TTL, unless the options give a new one.
  // kInvalid: the value or the sum is not a signed 64-bit integer.
  Result<int64_t> add(std::string_view key, int64_t delta, WriteOptions options = {});
  void add(std::string_view key, int64_t delta, WriteOptions options,
           Callback<Result<int64_t>> callback);

  // Has `key` end then, whatever end it has now; one that is past erases it. kForever: as
  // persist(). Returns whether `key` existed.
  Result<bool> expire(std::string_view key, Until end, WriteOptions options = {});
  void expire(std::string_view key, Until end, WriteOptions options,
              Callback<Result<bool>> callback);
  // Has `key` stay until it is erased. Returns whether it exists.
  Result<bool> persist(std::string_view key, WriteOptions options = {});
  void persist(std::string_view key, WriteOptions options, Callback<Result<bool>> callback);
  // How long `key` stays yet, at least 1 ms; kForever if it has no end; nothing if it does not
  // exist. By this node's estimate of cluster time: too much by about the network delay.
  Result<std::optional<std::chrono::nanoseconds>> time_to_live(std::string_view key,
                                                               ReadOptions options = {}) const;
  void time_to_live(std::string_view key, ReadOptions options,
                    Callback<Result<std::optional<std::chrono::nanoseconds>>> callback) const;

  // Returns whether `key` existed.
  Result<bool> erase(std::string_view key, WriteOptions options = {});
  void erase(std::string_view key, WriteOptions options, Callback<Result<bool>> callback);

  // Erases `key` and returns the value it had.
  Result<std::optional<std::string>> take(std::string_view key, WriteOptions options = {});
  void take(std::string_view key, WriteOptions options,
            Callback<Result<std::optional<std::string>>> callback);

  // Erases every key, at a cost that does not depend on how many there are.
  Status clear(WriteOptions options = {});
  void clear(WriteOptions options, Callback<Status> callback);

  // `listener` hears each change of `key`, or of all keys that begin with `prefix`, as
  // Node::watch() says.
  Result<Watch> watch(std::string_view key, Callback<Result<Change>> listener,
                      WatchOptions options = {}) const;
  Result<Watch> watch_prefix(std::string_view prefix, Callback<Result<Change>> listener,
                             WatchOptions options = {}) const;

  // Gives `listener` a snapshot of the keys that begin with `prefix`, and then every later change
  // to them. Where a plain watch would end, this one continues with a new snapshot. With
  // WatchOptions::after it resumes from there instead, and takes a first snapshot only if the
  // node's history does not reach that position.
  //
  // Blocks until the first on_snapshot, in this thread, has returned.
  // Errors: as a read and as Node::watch(); kOverloaded, on_snapshot took so long that the changes
  // after it have left the history.
  Result<SnapshotWatch> follow(std::string_view prefix, SnapshotListener listener,
                               WatchOptions options = {}) const;

  // A handle to the collection in `key`. See ram/hash.h, set.h, sorted_set.h and list.h.
  Hash hash(std::string_view key) const;
  Set set(std::string_view key) const;
  SortedSet sorted_set(std::string_view key) const;
  List list(std::string_view key) const;

  // To get several keys, pass an array of string_view. To erase several, use a Batch.
  void get(detail::TwoLiterals, ReadOptions = {}) const = delete;
  void erase(detail::TwoLiterals, WriteOptions = {}, Callback<Result<bool>> = {}) = delete;

  const std::string& name() const { return name_; }
  // A Table can stand for its name in the calls of Batch, Attempt and Moment.
  operator std::string_view() const { return name_; }  // NOLINT: implicit on purpose

 private:
  friend class Node;
  friend class TableAccess;
  Table(Node* node, std::string name, std::shared_ptr<const void> share = nullptr)
      : node_(node), share_(std::move(share)), name_(std::move(name)) {}

  Node* node_;
  std::shared_ptr<const void> share_;  // keeps `node_` valid
  std::string name_;
};

}  // namespace ram
