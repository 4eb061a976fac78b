#include "value/streams/stream_editor.h"

#include <algorithm>
#include <vector>

namespace ram::value {
namespace {

// Orphans that are removed when their consumer is deleted, and by each later operation.
constexpr uint64_t kOrphansErasedAtOnce = 1'024;
constexpr uint64_t kOrphansErasedLater = 16;

}  // namespace

void put_header(Editor& editor, const StreamHeader& header) {
  editor.put({.key = prefix(stream_rows::Section::kHeader), .value = stream_rows::encode(header)});
}

uint64_t GroupEditor::put_consumer(std::string_view name,
                                   const std::optional<StreamConsumer>& known, bool is_active) {
  const uint64_t number = known ? known->number : group_.consumers_created++;
  if (!known) {
    editor_.put({.key = prefix(group_.number, stream_rows::OfGroup::kConsumerNames, number),
                 .value = name});
    work().name_event("t xgroup-createconsumer");
  }
  StreamConsumer consumer{.name = name, .number = number, .seen = now(), .active = now()};
  if (!is_active) consumer.active = known ? known->active : std::nullopt;
  editor_.put({.key = stream_rows::consumer_key(group_.number, name),
               .value = stream_rows::encode(consumer)});
  // On an attempt, the operation must reach the log even if the time has not moved.
  editor_.touch();
  return number;
}

uint64_t GroupEditor::erase_consumer(const StreamConsumer& consumer) {
  using enum stream_rows::OfGroup;
  editor_.erase(stream_rows::consumer_key(group_.number, consumer.name));
  editor_.erase(prefix(group_.number, kConsumerNames, consumer.number));
  const RowRange own = stream().pending_of(group_, consumer.number);
  const uint64_t count = own.count;
  if (group_.orphans == 0 && count <= kOrphansErasedLater &&
      stream().deleted_consumers(group_).count == 0) {
    erase_indexed(own);
    return count;
  }
  if (count > 0) editor_.put({.key = prefix(group_.number, kDeletedConsumers, consumer.number)});
  group_.orphans += count;
  erase_orphans(kOrphansErasedAtOnce);
  return count;
}

std::optional<StreamPending> GroupEditor::pending(StreamId id) const {
  const StreamView view = stream();
  const std::optional<StreamPending> found = view.pending_row(group_, id);
  return found && !view.is_orphan(group_, *found) ? found : std::nullopt;
}

void GroupEditor::put_pending(const StreamPending& pending, std::optional<StreamPending> old) {
  if (!old) old = stream().pending_row(group_, pending.id);
  if (!old || old->consumer != pending.consumer) {
    if (old) editor_.erase(stream_rows::index_key(group_.number, old->consumer, pending.id));
    if (old && stream().is_orphan(group_, *old)) {
      --group_.orphans;
      if (stream().pending_of(group_, old->consumer).count == 0) {
        editor_.erase(
            prefix(group_.number, stream_rows::OfGroup::kDeletedConsumers, old->consumer));
      }
    }
    editor_.put({.key = stream_rows::index_key(group_.number, pending.consumer, pending.id)});
  }
  editor_.put({.key = stream_rows::pending_key(group_.number, pending.id),
               .value = stream_rows::encode(pending)});
}

void GroupEditor::erase_pending(const StreamPending& pending) {
  editor_.erase(stream_rows::pending_key(group_.number, pending.id));
  editor_.erase(stream_rows::index_key(group_.number, pending.consumer, pending.id));
}

void GroupEditor::save(uint64_t handled_entries) {
  if (group_.orphans > 0) erase_orphans(kOrphansErasedLater + handled_entries);
  editor_.put({.key = stream_rows::group_key(group_.name), .value = stream_rows::encode(group_)});
}

void GroupEditor::erase_indexed(RowRange rows) {
  std::vector<StreamId> ids;
  ids.reserve(rows.count);
  stream().for_each(rows, [&ids](const Element& row) {
    ids.push_back(stream_rows::indexed_id_in(row));
    return true;
  });
  editor_.erase_range(rows.first, rows.count);
  for (const StreamId id : ids) editor_.erase(stream_rows::pending_key(group_.number, id));
}

void GroupEditor::erase_orphans(uint64_t most) {
  // If only orphans are left, they go in one cut, with their index and their consumers' marks.
  if (const RowRange all = stream().pending_rows(group_); all.count == group_.orphans) {
    editor_.erase_range(all.first, stream().rows_of(group_).end() - all.first);
    group_.orphans = 0;
  }
  while (most > 0) {
    const StreamView view = stream();
    const RowRange deleted = view.deleted_consumers(group_);
    if (deleted.count == 0) return;
    const RowRange all =
        view.pending_of(group_, stream_rows::deleted_consumer_in(view.rows().at(deleted.first)));
    const RowRange some = all.at_most(most);
    // From the highest rank down, so that the ranks stay valid.
    if (some.count == all.count) editor_.erase_range(deleted.first, 1);
    erase_indexed(some);
    group_.orphans -= std::min(group_.orphans, some.count);
    most -= std::max<uint64_t>(some.count, 1);
  }
}

}  // namespace ram::value
