#include "value/streams/stream_walk.h"

#include <algorithm>

namespace ram::value {

bool StreamWalk::step(const StreamView& stream, StreamVisitor& visitor) {
  const auto take = [&stream](RowRange& range) {
    --range.count;
    return stream.rows().at(range.first++);
  };
  if (phase_ == Phase::kEntries) {
    if (rows_.count > 0) {
      visitor.entry(stream.entry_in(take(rows_), fields_));
    } else {
      visitor.end_of_entries();
      phase_ = Phase::kConsumers;
    }
  } else if (phase_ == Phase::kGroupPending) {
    if (rows_.count > 0 && group_pending_left_ > 0) {
      const StreamPending pending = stream_rows::pending_in(take(rows_));
      if (stream.is_orphan(group_, pending)) return true;
      --group_pending_left_;
      visitor.group_pending(group_, pending);
    } else {
      visitor.begin_consumers(group_);
      rows_ = {};
      consumers_ = stream.consumers(group_);
      released_ = stream.pending_of(group_, kNoConsumer);
      phase_ = Phase::kConsumers;
    }
  } else if (rows_.count > 0) {
    visitor.consumer_pending(stream.indexed_pending(group_, take(rows_)));
  } else if (consumers_.count > 0) {
    const StreamConsumer consumer = stream_rows::consumer_in(take(consumers_));
    visitor.consumer(group_, consumer);
    rows_ = stream.pending_of(group_, consumer.number).at_most(limits_.consumer_pending);
  } else if (released_.count > 0) {
    if (visitor.begin_released()) rows_ = released_;
    released_ = {};
  } else if (groups_.count > 0) {
    group_ = stream_rows::group_in(take(groups_));
    visitor.group(group_);
    group_.name = {};
    rows_ = stream.pending_rows(group_);
    group_pending_left_ = std::min(limits_.group_pending, stream.pending_count(group_));
    phase_ = Phase::kGroupPending;
  } else {
    return false;
  }
  return true;
}

}  // namespace ram::value
