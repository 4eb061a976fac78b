// StreamView: read access to a stream, over the View of its rows (stream_rows.h). An absent key is
// a stream without entries and groups. Every call is O(log n), unless it says otherwise.
//
// Valid as long as that View, and so are the strings that it returns.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "ram/view.h"
#include "value/streams/stream_rows.h"

namespace ram::value {

// Adjacent rows of a stream.
struct RowRange {
  uint64_t first = 0;
  uint64_t count = 0;

  uint64_t end() const { return first + count; }
  RowRange at_most(uint64_t most) const { return {first, std::min(count, most)}; }
  RowRange last() const { return count == 0 ? *this : RowRange{end() - 1, 1}; }
};

struct StreamSummary {
  uint64_t length = 0;
  StreamId first;  // 0-0 if there are no entries
  StreamId last;   // the highest id that was generated or set
  StreamId max_deleted;
  uint64_t entries_added = 0;

  // These follow Redis 8, where a count is unknown if XDEL may have left a gap in its range.
  //
  // The group's entries_read, once the entry `id` has been delivered to it.
  std::optional<uint64_t> entries_read_after(const StreamGroup& group, StreamId id) const;
  // The number of entries that the group has yet to read.
  std::optional<int64_t> lag(const StreamGroup& group) const;
  // The number of entries ever added whose id is at most `id`.
  std::optional<uint64_t> added_up_to(StreamId id) const;

 private:
  bool has_gaps_from(StreamId id) const;
  // Whether nothing after `id` can have been trimmed or deleted.
  bool is_complete_after(StreamId id) const { return id >= first && !has_gaps_from(id); }
};

class StreamView {
 public:
  explicit StreamView(const View& rows) : rows_(rows) {}

  const View& rows() const { return rows_; }
  bool exists() const { return rows_.exists(); }

  StreamHeader header() const;
  StreamId last_id() const { return last_id(header()); }
  StreamId last_id(const StreamHeader& stored) const;
  StreamSummary summary() const;

  // ---- entries ----

  RowRange entries() const;
  // Both ends are included.
  RowRange entries(StreamId from, StreamId to) const;
  RowRange entries_after(StreamId id) const;
  bool has_entry(StreamId id) const;
  // These two may overwrite `buffer`, and return fields that lie in it.
  std::optional<StreamEntry> entry(StreamId id, std::string& buffer) const;
  StreamEntry entry_in(const Element& row, std::string& buffer) const;
  std::string_view name_lists() const;
  // How many of `all`, which is entries(), exceed a length or are below an id.
  uint64_t excess_entries(RowRange all, uint64_t length_max, StreamId id_min) const {
    const uint64_t count = all.count - std::min(all.count, length_max);
    const std::optional<StreamId> below = id_min.previous();
    return below ? std::max(count, entries({}, *below).count) : count;
  }

  // ---- groups and consumers, by name ----

  RowRange groups() const;
  std::optional<StreamGroup> group(std::string_view name) const;
  RowRange rows_of(const StreamGroup& group) const;

  RowRange consumers(const StreamGroup& group) const;
  std::optional<StreamConsumer> consumer(const StreamGroup& group, std::string_view name) const;
  // Empty if the consumer was deleted. The name of kNoConsumer is "".
  std::optional<std::string_view> consumer_name(const StreamGroup& group, uint64_t consumer) const;
  RowRange deleted_consumers(const StreamGroup& group) const;

  // ---- pending entries, by id ----

  // These two include orphans, the pending entries of deleted consumers. Callers skip them.
  RowRange pending_rows(const StreamGroup& group, StreamId from = {},
                        StreamId to = kHighestStreamId) const;
  std::optional<StreamPending> pending_row(const StreamGroup& group, StreamId id) const;
  bool is_orphan(const StreamGroup& group, const StreamPending& pending) const {
    return group.orphans > 0 && !consumer_name(group, pending.consumer);
  }

  uint64_t pending_count(const StreamGroup& group) const;
  // The lowest and the highest pending id. Requires: pending_count() > 0. While the group has
  // orphans, it visits every consumer.
  std::pair<StreamId, StreamId> pending_bounds(const StreamGroup& group) const;

  // The index rows of one consumer, and the pending entry that such a row stands for.
  RowRange pending_of(const StreamGroup& group, uint64_t consumer, StreamId from = {},
                      StreamId to = kHighestStreamId) const;
  StreamPending indexed_pending(const StreamGroup& group, const Element& index_row) const;

  // Calls each(const Element&) for the rows of `range`, until it returns false.
  template <class Each>
  void for_each(RowRange range, Each each) const {
    if (range.count == 0) return;
    rows_.for_each(range.first, Direction::kForward,
                   [&](const Element& row) { return each(row) && --range.count > 0; });
  }

 private:
  // The rows whose keys lie in [from, to].
  RowRange between(std::string_view from, std::string_view to) const;
  // The rows whose keys lie in [from, to).
  RowRange up_to(std::string_view from, std::string_view to) const;

  View rows_;
  mutable std::string_view name_lists_;  // once they were found
};

}  // namespace ram::value
