#include "resp/rdb/view_export.h"

#include <vector>

#include "value/collections/hash_fields.h"

namespace ram::resp::rdb {
namespace {

class StreamToSink final : public value::StreamVisitor {
 public:
  StreamToSink(const value::StreamView& stream, ElementSink& sink) : stream_(stream), sink_(sink) {}

  void entry(const value::StreamEntry& entry) override {
    words_.clear();
    value::for_each_word(entry, [this](std::string_view word) { words_.push_back(word); });
    sink_.stream_entry(entry.id, words_);
  }
  void end_of_entries() override {
    const value::StreamSummary summary = stream_.summary();
    sink_.stream_counters({.last = summary.last,
                           .max_deleted = summary.max_deleted,
                           .entries_added = summary.entries_added});
  }
  void group(const value::StreamGroup& group) override {
    sink_.stream_group(group.name, group.last_delivered, group.entries_read);
  }
  void consumer(const value::StreamGroup&, const value::StreamConsumer& consumer) override {
    sink_.stream_consumer(consumer.name);
  }
  bool begin_released() override {
    sink_.stream_released();
    return true;
  }
  void consumer_pending(const value::StreamPending& pending) override {
    sink_.stream_pending({.id = pending.id,
                          .delivered_ms = static_cast<int64_t>(pending.delivered.wall),
                          .deliveries = pending.deliveries,
                          .is_deleted = !stream_.has_entry(pending.id)});
  }

 private:
  const value::StreamView& stream_;
  ElementSink& sink_;
  std::vector<std::string_view> words_;
};

}  // namespace

bool ViewExport::advance_stream(const value::StreamView& stream, ElementSink& sink,
                                FunctionRef<bool()> proceed) {
  if (!walk_) walk_.emplace(stream, value::StreamWalk::Limits{.group_pending = 0});
  StreamToSink visitor(stream, sink);
  while (walk_->step(stream, visitor)) {
    if (!proceed()) return false;
  }
  return true;
}

bool ViewExport::advance(const View& view, ElementSink& sink, FunctionRef<bool()> proceed) {
  const Kind kind = view.kind();
  if (kind == Kind::kStream) return advance_stream(value::StreamView(view), sink, proceed);
  if (kind == Kind::kHash && value::earliest_field_deadline(view)) {
    value::for_each_field(view, rank_, [&](const value::HashField& field) {
      sink.hash_field_with_ttl(field.name, field.value,
                               field.end ? std::optional(wall_time_of(*field.end)) : std::nullopt);
      ++rank_;
      return proceed();
    });
    return rank_ == view.size();
  }
  view.for_each(rank_, Direction::kForward, [&](const Element& element) {
    if (kind == Kind::kHash) {
      sink.hash_field(element.key, element.value);
    } else if (kind == Kind::kSet) {
      sink.set_member(element.key);
    } else if (kind == Kind::kSortedSet) {
      sink.scored_member(element.key, element.score);
    } else {
      sink.list_element(element.value);
    }
    ++rank_;
    return proceed();
  });
  return rank_ == view.size();
}

}  // namespace ram::resp::rdb
