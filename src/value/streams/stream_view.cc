#include "value/streams/stream_view.h"

#include "tree/bounded_range.h"
#include "value/collections/views.h"
#include "value/streams/packed_entry.h"

namespace ram::value {
namespace {

RowRange rows_between(const View& rows, std::string_view from, std::string_view to,
                      bool includes_to) {
  if (!Views::is_tree(rows) || rows.size() == 0) {
    const uint64_t first = rows.count_below(from);
    return {first, rows.count_below(to, includes_to) - first};
  }
  const tree::Positions found =
      tree::positions_between(*Views::tree_of(rows).root, {.key = from}, {.key = to}, includes_to);
  return {found.first, found.last - found.first};
}

}  // namespace

// ---- StreamSummary ----

bool StreamSummary::has_gaps_from(StreamId id) const {
  return length > 0 && !max_deleted.is_zero() && first <= max_deleted && id <= max_deleted;
}

std::optional<uint64_t> StreamSummary::added_up_to(StreamId id) const {
  if (entries_added == 0) return 0;
  if (id > last) return std::nullopt;
  if (id == last || length == 0) return entries_added;
  if (id > first || (!max_deleted.is_zero() && max_deleted >= first)) return std::nullopt;
  return entries_added - length + (id == first ? 1 : 0);
}

std::optional<uint64_t> StreamSummary::entries_read_after(const StreamGroup& group,
                                                          StreamId id) const {
  if (group.entries_read && is_complete_after(group.last_delivered)) return *group.entries_read + 1;
  return added_up_to(id);
}

std::optional<int64_t> StreamSummary::lag(const StreamGroup& group) const {
  if (length == 0) return 0;
  if (group.entries_read && is_complete_after(group.last_delivered)) {
    return static_cast<int64_t>(capped_count(entries_added) - capped_count(*group.entries_read));
  }
  const std::optional<uint64_t> read = added_up_to(group.last_delivered);
  if (!read) return std::nullopt;
  return static_cast<int64_t>(entries_added - *read);
}

// ---- the stream ----

RowRange StreamView::between(std::string_view from, std::string_view to) const {
  if (from > to) return {};
  return rows_between(rows_, from, to, /*includes_to=*/true);
}

RowRange StreamView::up_to(std::string_view from, std::string_view to) const {
  return rows_between(rows_, from, to, /*includes_to=*/false);
}

StreamHeader StreamView::header() const {
  const std::optional<Element> row = rows_.find(stream_rows::prefix(stream_rows::Section::kHeader));
  return row ? stream_rows::header_in(*row) : StreamHeader();
}

StreamId StreamView::last_id(const StreamHeader& stored) const {
  if (rows_.size() == 0) return {};
  const Element row = rows_.at(rows_.size() - 1);
  const StreamId top = stream_rows::is_entry(row) ? stream_rows::entry_id_in(row) : StreamId();
  return std::max(top, stored.last);
}

StreamSummary StreamView::summary() const {
  const StreamHeader stored = header();
  const RowRange all = entries();
  return {.length = all.count,
          .first = all.count == 0 ? StreamId() : stream_rows::entry_id_in(rows_.at(all.first)),
          .last = last_id(stored),
          .max_deleted = stored.max_deleted,
          .entries_added = stored.removed + all.count};
}

// ---- entries ----

RowRange StreamView::entries() const {
  const uint64_t first = rows_.count_below(stream_rows::prefix(stream_rows::Section::kEntries));
  return {first, rows_.size() - first};
}

RowRange StreamView::entries(StreamId from, StreamId to) const {
  return between(stream_rows::entry_key(from), stream_rows::entry_key(to));
}

RowRange StreamView::entries_after(StreamId id) const {
  const uint64_t first = rows_.count_below(stream_rows::entry_key(id), /*or_equal=*/true);
  return {first, rows_.size() - first};
}

bool StreamView::has_entry(StreamId id) const {
  return rows_.find(stream_rows::entry_key(id)).has_value();
}

std::optional<StreamEntry> StreamView::entry(StreamId id, std::string& buffer) const {
  const std::optional<Element> row = rows_.find(stream_rows::entry_key(id));
  return row ? std::optional(entry_in(*row, buffer)) : std::nullopt;
}

StreamEntry StreamView::entry_in(const Element& row, std::string& buffer) const {
  const StreamId id = stream_rows::entry_id_in(row);
  if (!is_packed_entry(row.value)) return {id, row.value};
  unpack_entry(row.value, name_lists(), buffer);
  return {id, buffer};
}

std::string_view StreamView::name_lists() const {
  if (name_lists_.empty()) {
    name_lists_ = rows_.find(stream_rows::kNameListsKey).value_or(Element()).value;
  }
  return name_lists_;
}

// ---- groups and consumers ----

RowRange StreamView::groups() const {
  return {0, rows_.count_below(stream_rows::prefix(stream_rows::Section::kOfGroups))};
}

std::optional<StreamGroup> StreamView::group(std::string_view name) const {
  const std::optional<Element> row = rows_.find(stream_rows::group_key(name));
  return row ? std::optional(stream_rows::group_in(*row)) : std::nullopt;
}

RowRange StreamView::rows_of(const StreamGroup& group) const {
  using enum stream_rows::OfGroup;
  return up_to(prefix(group.number, kConsumers), prefix(group.number, kEnd));
}

RowRange StreamView::consumers(const StreamGroup& group) const {
  using enum stream_rows::OfGroup;
  return up_to(prefix(group.number, kConsumers), prefix(group.number, kConsumerNames));
}

std::optional<StreamConsumer> StreamView::consumer(const StreamGroup& group,
                                                   std::string_view name) const {
  const std::optional<Element> row = rows_.find(stream_rows::consumer_key(group.number, name));
  return row ? std::optional(stream_rows::consumer_in(*row)) : std::nullopt;
}

std::optional<std::string_view> StreamView::consumer_name(const StreamGroup& group,
                                                          uint64_t consumer) const {
  if (consumer == kNoConsumer) return std::string_view();
  const std::optional<Element> row =
      rows_.find(prefix(group.number, stream_rows::OfGroup::kConsumerNames, consumer));
  return row ? std::optional(row->value) : std::nullopt;
}

RowRange StreamView::deleted_consumers(const StreamGroup& group) const {
  using enum stream_rows::OfGroup;
  return up_to(prefix(group.number, kDeletedConsumers), prefix(group.number, kEnd));
}

// ---- pending entries ----

RowRange StreamView::pending_rows(const StreamGroup& group, StreamId from, StreamId to) const {
  return between(stream_rows::pending_key(group.number, from),
                 stream_rows::pending_key(group.number, to));
}

std::optional<StreamPending> StreamView::pending_row(const StreamGroup& group, StreamId id) const {
  const std::optional<Element> row = rows_.find(stream_rows::pending_key(group.number, id));
  return row ? std::optional(stream_rows::pending_in(*row)) : std::nullopt;
}

uint64_t StreamView::pending_count(const StreamGroup& group) const {
  const uint64_t rows = pending_rows(group).count;
  return rows - std::min(rows, group.orphans);
}

std::pair<StreamId, StreamId> StreamView::pending_bounds(const StreamGroup& group) const {
  if (group.orphans == 0) {
    const RowRange all = pending_rows(group);
    return {stream_rows::pending_in(rows_.at(all.first)).id,
            stream_rows::pending_in(rows_.at(all.end() - 1)).id};
  }
  StreamId lowest = kHighestStreamId;
  StreamId highest;
  const auto include = [&](uint64_t consumer) {
    const RowRange own = pending_of(group, consumer);
    if (own.count == 0) return;
    lowest = std::min(lowest, stream_rows::indexed_id_in(rows_.at(own.first)));
    highest = std::max(highest, stream_rows::indexed_id_in(rows_.at(own.end() - 1)));
  };
  include(kNoConsumer);
  for_each(consumers(group), [&](const Element& row) {
    include(stream_rows::consumer_in(row).number);
    return true;
  });
  return {lowest, highest};
}

RowRange StreamView::pending_of(const StreamGroup& group, uint64_t consumer, StreamId from,
                                StreamId to) const {
  return between(stream_rows::index_key(group.number, consumer, from),
                 stream_rows::index_key(group.number, consumer, to));
}

StreamPending StreamView::indexed_pending(const StreamGroup& group,
                                          const Element& index_row) const {
  const StreamId id = stream_rows::indexed_id_in(index_row);
  return pending_row(group, id).value_or(StreamPending{.id = id});
}

}  // namespace ram::value
