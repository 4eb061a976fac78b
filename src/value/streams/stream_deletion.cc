// The deletions of stream entries that take the consumer groups into account (stream.h).
#include <algorithm>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "value/arguments.h"
#include "value/collections/editor.h"
#include "value/key_work.h"
#include "value/operation_table.h"
#include "value/streams/stream.h"
#include "value/streams/stream_editor.h"

namespace ram::value {
namespace {
namespace stream_deletion_family {

constexpr uint8_t kRowParts = parts_of_element(Kind::kStream);
constexpr uint64_t kPendingParts = uint64_t{2} * kRowParts;
constexpr uint64_t kCutParts = 16;
constexpr uint32_t kPolicies = kStreamDropsPending | kStreamOnlyAcknowledged;

// Without their names, so they stay valid during edits.
using Groups = std::vector<StreamGroup>;

Groups groups_of(const StreamView& stream) {
  Groups groups;
  stream.for_each(stream.groups(), [&groups](const Element& row) {
    groups.push_back(stream_rows::group_in(row));
    groups.back().name = {};
    return true;
  });
  return groups;
}

// Returns whether the id was pending. The group's own row does not change.
bool drop_pending(Editor& editor, const StreamGroup& of, StreamId id) {
  GroupEditor group(editor, of);
  const std::optional<StreamPending> pending = group.pending(id);
  if (pending) group.erase_pending(*pending);
  return pending.has_value();
}

// ---- by id ----

Outcome delete_entries(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView before(editor.view());
  ArgumentReader in(operation);
  const std::string_view name = in.next();
  const bool acknowledges = has_flag(operation, kStreamAcknowledges);
  const std::optional<StreamGroup> own = acknowledges ? before.group(name) : std::nullopt;
  const bool is_absent = acknowledges ? !own : !before.exists();
  const Groups groups = has_flag(operation, kPolicies) ? groups_of(before) : Groups();
  if (!editor.work().spend_parts(groups.size() * operation.count * kPendingParts)) {
    return Outcome::kTooLarge;
  }
  StreamHeader header = header_for_removal(before);
  const uint64_t removed_before = header.removed;

  const auto delete_one = [&](StreamId id) {
    if (is_absent || (own && !drop_pending(editor, *own, id))) return kStreamEntryNotFound;
    for (const StreamGroup& group : groups) {
      if (has_flag(operation, kStreamDropsPending)) {
        drop_pending(editor, group, id);
      } else if (id > group.last_delivered || GroupEditor(editor, group).pending(id)) {
        return kStreamEntryKept;
      }
    }
    if (!editor.erase(stream_rows::entry_key(id))) {
      return own ? kStreamEntryDeleted : kStreamEntryNotFound;
    }
    header.max_deleted = std::max(header.max_deleted, id);
    ++header.removed;
    return kStreamEntryDeleted;
  };
  AnswerList results;
  while (in.more()) {
    const std::string_view id = in.next();
    if (id.empty() && !is_absent) return Outcome::kNotANumber;
    results.number(delete_one(id_in(id)));
  }
  if (header.removed == removed_before) {
    editor.work().name_event(kNoEvent);
  } else {
    put_header(editor, header);
  }
  answers.list(results);
  return Outcome::kApplied;
}

// ---- trimming ----

StreamId id_at(const StreamView& stream, uint64_t rank) {
  return stream_rows::entry_id_in(stream.rows().at(rank));
}

// The group's pending rows from the first of `entries` to the last. Requires: there is one.
RowRange pending_among(const StreamView& stream, const StreamGroup& group, RowRange entries) {
  return stream.pending_rows(group, id_at(stream, entries.first), id_at(stream, entries.end() - 1));
}

void append_pending_ids(const StreamView& stream, const StreamGroup& group, RowRange rows,
                        std::vector<StreamId>& ids) {
  stream.for_each(rows, [&](const Element& row) {
    const StreamPending pending = stream_rows::pending_in(row);
    if (!stream.is_orphan(group, pending)) ids.push_back(pending.id);
    return true;
  });
}

// Finds the oldest entries that all groups have acknowledged. Its cost depends on the pending
// entries in between, and not on the number that it finds.
class AcknowledgedRuns {
 public:
  AcknowledgedRuns(const StreamView& stream, const Groups& groups, uint64_t wanted)
      : stream_(stream), groups_(groups), wanted_(wanted) {}

  // Returns false if the transaction is over its limit.
  bool search(RowRange left, Work& work) {
    while (left.count > 0 && !is_done() && skipped_ < kStreamTrimSkippedMax) {
      // The window grows with what was skipped, so that a long pending run takes few rounds.
      RowRange window = left.at_most(std::max(wanted_, skipped_));
      uint64_t rows = 0;
      for (;; window.count /= 2) {
        if (!work.spend_parts(groups_.size() * kPendingParts)) return false;
        rows = 0;
        for (const StreamGroup& group : groups_) {
          rows += pending_among(stream_, group, window).count;
        }
        if (rows <= kStreamTrimSkippedMax || window.count == 1) break;
      }
      if (!work.spend_parts(rows)) return false;
      skipped_ += rows;
      search_window(window);
      left = {window.end(), left.count - window.count};
    }
    return work.spend_parts(runs_.size() * kCutParts);
  }

  const std::vector<RowRange>& runs() const { return runs_; }

 private:
  bool is_done() const { return wanted_ == 0 || runs_.size() == kStreamTrimRunsMax; }

  void search_window(RowRange window) {
    std::vector<StreamId> pending;
    for (const StreamGroup& group : groups_) {
      append_pending_ids(stream_, group, pending_among(stream_, group, window), pending);
    }
    std::sort(pending.begin(), pending.end());
    uint64_t rank = window.first;
    for (const StreamId id : pending) {
      if (rank == window.end() || is_done()) return;
      const StreamId next = id_at(stream_, rank);
      if (id < next) continue;
      const RowRange kept = id == next ? RowRange{rank, 1} : stream_.entries(id, id);
      add(rank, kept.first);
      rank = kept.end();
    }
    add(rank, window.end());
  }

  void add(uint64_t first, uint64_t end) {
    if (first == end || is_done()) return;
    runs_.push_back({first, std::min(end - first, wanted_)});
    wanted_ -= runs_.back().count;
  }

  const StreamView& stream_;
  const Groups& groups_;
  uint64_t wanted_;
  uint64_t skipped_ = 0;  // pending rows
  std::vector<RowRange> runs_;
};

// These two remove up to `count` entries and return their number, or nullopt if the transaction is
// over its limit. Requires: count > 0.

std::optional<uint64_t> trim_acknowledged(Editor& editor, StreamId below, uint64_t count) {
  const StreamView stream(editor.view());
  const Groups groups = groups_of(stream);
  if (!editor.work().spend_parts(groups.size())) return std::nullopt;
  StreamId highest = below.previous().value_or(kHighestStreamId);
  for (const StreamGroup& group : groups) highest = std::min(highest, group.last_delivered);
  AcknowledgedRuns found(stream, groups, count);
  if (!found.search(stream.entries({}, highest), editor.work())) return std::nullopt;
  uint64_t removed = 0;
  for (const RowRange& run : found.runs()) {
    editor.erase_range(run.first - removed, run.count);
    removed += run.count;
  }
  return removed;
}

std::optional<uint64_t> trim_with_pending(Editor& editor, uint64_t count) {
  for (const StreamGroup& group : groups_of(StreamView(editor.view()))) {
    const StreamView stream(editor.view());
    const RowRange rows = pending_among(stream, group, stream.entries().at_most(count));
    if (!editor.work().spend_parts((1 + rows.count) * kPendingParts)) return std::nullopt;
    std::vector<StreamId> ids;
    append_pending_ids(stream, group, rows, ids);
    // As in Redis, an id whose entry was deleted earlier stays pending.
    std::erase_if(ids, [&stream](StreamId id) { return !stream.has_entry(id); });
    for (const StreamId id : ids) drop_pending(editor, group, id);
  }
  editor.erase_range(StreamView(editor.view()).entries().first, count);
  return count;
}

Outcome trim(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  const StreamId below = id_in(ArgumentReader(operation).next());
  const uint64_t count = std::min(
      stream.excess_entries(stream.entries(), static_cast<uint64_t>(operation.delta), below),
      static_cast<uint64_t>(operation.second));
  if (count == 0) {
    answers.number(0);
    return Outcome::kApplied;
  }
  StreamHeader header = header_for_removal(stream);
  const std::optional<uint64_t> removed = has_flag(operation, kStreamDropsPending)
                                              ? trim_with_pending(editor, count)
                                              : trim_acknowledged(editor, below, count);
  if (!removed) return Outcome::kTooLarge;
  header.removed += *removed;
  if (*removed > 0) put_header(editor, header);
  answers.number(static_cast<int64_t>(*removed));
  return Outcome::kApplied;
}

// ---- forecasts ----

// Both estimate what happens in the stream's groups. One group may be unapplied.
uint64_t delete_work(KeyWork& key) {
  if ((key.operation.flags & kPolicies) == 0) return 0;
  const uint64_t groups =
      key.view().kind() == Kind::kStream ? StreamView(key.view()).groups().count : 0;
  return std::max<uint64_t>(groups, 1) * key.operation.count * cost::kExaminedEntry;
}

uint64_t trim_work(KeyWork& key) {
  const Operation& trim = key.operation;
  if ((trim.flags & kPolicies) == 0) return 0;
  if (key.view().kind() != Kind::kStream) return key.unapplied.elements * cost::kPart;
  const StreamView stream(key.view());
  const uint64_t groups = std::max<uint64_t>(stream.groups().count, 1);
  const RowRange all = stream.entries();
  // Each has two rows, which precede the entries.
  const uint64_t pending = all.first / 2 + key.unapplied.pending;
  const uint64_t excess = stream.excess_entries(all, static_cast<uint64_t>(trim.delta),
                                                id_in(ArgumentReader(trim).next()));
  const uint64_t met = std::min(pending, groups * at_most(trim.second, excess));
  const uint64_t skipped =
      (trim.flags & kStreamDropsPending) != 0 ? 0 : std::min(pending, kStreamTrimSkippedMax);
  return (groups + met) * cost::kPendingEntry + skipped * cost::kPart;
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(
        kLevelThree, kStreamDelete, "stream delete", Effect::kChanges,
        {delete_work, kNoGrowth, only_removes}, edit<Kind::kStream, delete_entries>, "t xdel",
        "list: a number for each id",
        {.words = 1, .parts = 3 * kRowParts, .flags = kPolicies | kStreamAcknowledges}),
    family_operation(kLevelThree, kStreamTrimByGroups, "stream trim by groups", Effect::kChanges,
                     {trim_work, kNoGrowth, stream_trim_effect}, edit<Kind::kStream, trim>,
                     "t xtrim", "number: entries removed",
                     {.words = 1, .is_repeated = false, .flags = kPolicies}),
};

}  // namespace stream_deletion_family
}  // namespace

std::span<const OperationRow> stream_deletion_operations() {
  return stream_deletion_family::kRows;
}

}  // namespace ram::value
