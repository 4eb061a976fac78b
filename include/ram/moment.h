// Moment: the whole state of this node, all tables, as of one revision; keys looked up in it see
// one state, however many there are.
//
//   ram::Status fenced = node.fence();              // now this node has all that was acknowledged
//   if (fenced.ok()) {
//     ram::Moment moment = node.moment();
//     std::optional<ram::Found> a = moment.get("t", "a"), b = moment.get("t", "b");
//   }
//
// Lookups take no lock, wait for nothing and write no memory that other readers need. While a
// Moment lives, memory that writers give up is kept: keep it short, and use it in the thread that
// took it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "ram/export.h"
#include "ram/key_range.h"
#include "ram/range_cursor.h"
#include "ram/status.h"
#include "ram/until.h"
#include "ram/view.h"

namespace ram {

// The string that a key holds; the views are valid while the Moment lives.
struct Found {
  std::string_view value;
  uint64_t revision = 0;  // that last changed the key
  bool ends = false;      // it has an end (Moment::ending)
};

class RAM_EXPORT Moment {
 public:
  Moment(const Moment&) = delete;
  Moment& operator=(const Moment&) = delete;
  ~Moment();

  // Sees only strings: a key that holds a collection gives nullopt. In an Attempt, such a key also
  // makes the attempt fail with kInvalid. Cost: a lookup.
  std::optional<Found> get(std::string_view table, std::string_view key) const;
  // Sees keys of every kind. Cost: a lookup.
  View find(std::string_view table, std::string_view key) const;

  // For LRU and LFU eviction (WhenFull), get() and find() count as a use of the key. peek() is a
  // find() that does not, and touch() only counts a use. Scans and ranges count nothing.
  View peek(std::string_view table, std::string_view key) const;
  void touch(std::string_view table, std::string_view key) const;
  // This node's LFU counter of the key, as in OBJECT FREQ. Nothing: the policy is not LFU.
  std::optional<uint8_t> frequency(std::string_view table, std::string_view key) const;

  // These keys are about to be looked up: has their memory fetched, for all of them at once, where
  // each lookup would wait for its own. Of use for 2 to some hundred keys of a table that is larger
  // than the processor's cache. Cost: less than their lookups.
  void prefetch(std::string_view table, std::span<const std::string_view> keys) const;

  // When `key` ends; nothing: it has no end, or does not exist. `left` is by this node's
  // estimate of cluster time, which stands still during an Attempt. Cost: a lookup.
  std::optional<Ending> ending(std::string_view table, std::string_view key) const;
  // The same for a field of the hash in `key`.
  std::optional<Ending> field_ending(std::string_view table, std::string_view key,
                                     std::string_view field) const;

  // The revision that last changed `key`, or anything in `table`, for Batch::if_unchanged(). While
  // it is the same nothing has happened to them. When it is another, that may be another absent
  // key's, or another table's: some thousand share one. Cost: a lookup.
  uint64_t last_change(std::string_view table, std::string_view key) const;
  uint64_t last_change(std::string_view table) const;

  // Hands out about `count` keys of `table` from `cursor` on (0: from the start), and returns the
  // cursor to go on from; 0: that was all. A key that exists throughout a sequence of scans, in
  // whatever Moments, is handed out at least once. Keys that hold collections are skipped.
  uint64_t scan(std::string_view table, uint64_t cursor, size_t count,
                const std::function<void(std::string_view key, Found found)>& each) const;
  // The same for keys of every kind.
  uint64_t scan_all(std::string_view table, uint64_t cursor, size_t count,
                    const std::function<void(std::string_view key, const View& view)>& each) const;
  // Calls `each` for every key of `table`, of every kind, in no particular order. It stops at the
  // first error, and returns it. In an Attempt, the keys that `each` adds to the table may follow.
  Status for_each(std::string_view table,
                  const std::function<Status(std::string_view key, const View& view)>& each) const;

  // Whether `table` keeps its keys in order (Node::create_table). If it does not, the calls of this
  // group fail with kInvalid. Costs are for a table of n keys.
  bool is_ordered(std::string_view table) const;
  // The rows whose keys are in `keys`, for a range-based for loop. Cost: O(log n) to start, then a
  // lookup for each row.
  RangeCursor range(std::string_view table, KeyRange keys = {}, RangeOptions options = {}) const&;
  // The cursor would outlive its Moment.
  void range(std::string_view table, KeyRange keys = {},
             RangeOptions options = {}) const&& = delete;
  // The number of those rows. Cost: O(log n); in an Attempt also a lookup for each, up to 10,000.
  Result<uint64_t> count(std::string_view table, const KeyRange& keys = {}) const;
  // The row with the lowest key, with the highest, and the nearest one above or below `key`, which
  // need not exist. Cost: O(log n).
  Result<std::optional<RangeRow>> first(std::string_view table) const;
  Result<std::optional<RangeRow>> last(std::string_view table) const;
  Result<std::optional<RangeRow>> next(std::string_view table, std::string_view key) const;
  Result<std::optional<RangeRow>> previous(std::string_view table, std::string_view key) const;

  // Hands out the name of each table that has keys, and perhaps of some that have none. Cost: grows
  // with their number.
  void tables(const std::function<void(std::string_view name)>& each) const;

  // The revision that this state is as of.
  uint64_t revision() const;

 private:
  friend class Attempt;
  friend class Detail;
  friend class Node;
  friend class RangeCursor;
  friend struct MomentAccess;
  struct Inside;
  explicit Moment(const void* node);
  alignas(8) unsigned char inside_[64];  // an Inside: no allocation on the way to a read
};

}  // namespace ram
